// The views and changes of the API; openapi.json describes their parameters and documents. Loop 0.
#pragma once

#include "web/internal/call.h"

namespace moldau::web {

// cluster_views.cc
rt::Task<Reply> view_cluster(Call* call);
rt::Task<Reply> view_load(Call* call);
rt::Task<Reply> view_moves(Call* call);

// topic_views.cc
rt::Task<Reply> view_topics(Call* call);
rt::Task<Reply> view_topic(Call* call);
rt::Task<Reply> view_topic_settings(Call* call);

// record_views.cc
rt::Task<Reply> view_records(Call* call);
rt::Task<Reply> view_histogram(Call* call);

// group_views.cc
rt::Task<Reply> view_groups(Call* call);
rt::Task<Reply> view_group(Call* call);
rt::Task<Reply> view_transactions(Call* call);

// link_views.cc
rt::Task<Reply> view_links(Call* call);
rt::Task<Reply> view_residency(Call* call);

// lookup_views.cc
rt::Task<Reply> view_key(Call* call);
rt::Task<Reply> fork_topic(Call* call);

// access_views.cc
rt::Task<Reply> view_users(Call* call);
rt::Task<Reply> view_acls(Call* call);

// access_changes.cc
rt::Task<Reply> create_acl(Call* call);
rt::Task<Reply> remove_acl(Call* call);
rt::Task<Reply> set_user(Call* call);
rt::Task<Reply> delete_user(Call* call);

// schema_views.cc
rt::Task<Reply> view_subjects(Call* call);
rt::Task<Reply> view_subject(Call* call);

// changes.cc
rt::Task<Reply> create_topic(Call* call);
rt::Task<Reply> delete_topic(Call* call);
rt::Task<Reply> change_topic_settings(Call* call);
rt::Task<Reply> reset_group(Call* call);
rt::Task<Reply> delete_group(Call* call);

// produce.cc
rt::Task<Reply> produce_record(Call* call);

}  // namespace moldau::web
