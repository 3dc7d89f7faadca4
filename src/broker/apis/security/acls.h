// The three APIs of ACLs. Brokers forward changes to the controller; each node describes from its
// own image. Source: AclApis.scala (4.4).
#pragma once

#include "apis/api.h"

namespace moldau::broker {

rt::Task<Answer> serve_describe_acls(ApiContext* shard, Request request);
// CreateAcls or DeleteAcls, on the controller's listener.
template <class Message>
rt::Task<Answer> serve_acl_change(ApiContext* shard, Request request);

}  // namespace moldau::broker
