// LookUpKeys: the newest committed records of keys, from the leaders of a topic's partitions.
#pragma once

#include "apis/api.h"

namespace moldau::broker {

rt::Task<Answer> serve_look_up_keys(ApiContext& shard, Request request);

}  // namespace moldau::broker
