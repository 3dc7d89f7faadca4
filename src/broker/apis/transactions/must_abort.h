// Translates txn::kMustAbort into an error code that the client handles. kMustAbort says that a
// producer has to abort its transaction because a topic has moved between clusters, in a switchover
// or a failover. Any loop.
#pragma once

#include "server/request_context.h"
#include "txn/requests.h"

namespace moldau::broker {

// Replaces txn::kMustAbort with `abortable`, the API's error after which a producer aborts and
// continues. Kafka Streams gets INVALID_PRODUCER_EPOCH instead: it ends its thread at an abortable
// error, but recovers from being fenced. Other errors are returned unchanged.
[[nodiscard]] inline wire::ErrorCode abort_error_for(const RequestContext& context,
                                                     wire::ErrorCode error,
                                                     wire::ErrorCode abortable) {
  if (error != txn::kMustAbort) return error;
  return context.client_id.contains("-StreamThread-") ? wire::ErrorCode::kInvalidProducerEpoch
                                                      : abortable;
}

}  // namespace moldau::broker
