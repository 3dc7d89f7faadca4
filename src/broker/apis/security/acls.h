// The three APIs of ACLs. Brokers forward changes to the controller; each node describes from its
// own image. Source: AclApis.scala (4.4).
#pragma once

#include "apis/api.h"

namespace moldau::broker {

rt::Task<Answer> serve_describe_acls(ApiContext& shard, Request request);
// On the controller's listener.
rt::Task<Answer> serve_create_acls(ApiContext& shard, Request request);
rt::Task<Answer> serve_delete_acls(ApiContext& shard, Request request);

}  // namespace moldau::broker
