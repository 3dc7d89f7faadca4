// txn::kMustAbort in the words of a client. Any loop.
#pragma once

#include "server/request_context.h"
#include "txn/requests.h"

namespace moldau::broker {

// `abortable` is the error of the API after which a producer aborts and goes on. Kafka Streams ends
// its thread at such an error, and recovers from being fenced. Other errors stay as they are.
[[nodiscard]] inline wire::ErrorCode abort_error_for(const RequestContext& context,
                                                     wire::ErrorCode error,
                                                     wire::ErrorCode abortable) {
  if (error != txn::kMustAbort) return error;
  return context.client_id.contains("-StreamThread-") ? wire::ErrorCode::kInvalidProducerEpoch
                                                      : abortable;
}

}  // namespace moldau::broker
