// What a scenario makes of the answer to a topic's creation. Any loop.
#pragma once

#include "client/admin.h"

namespace moldau::sim {

// Also when it exists already: the client asks again when an answer is lost.
[[nodiscard]] inline bool is_created(const client::TopicOutcome& outcome) {
  return outcome.result || outcome.result.error().code == wire::ErrorCode::kTopicAlreadyExists;
}

// The controller has changed, or could not be reached in time.
[[nodiscard]] inline bool is_undecided(const client::ClientError& error) {
  return error.code == wire::ErrorCode::kRequestTimedOut ||
         error.code == wire::ErrorCode::kNotController;
}

}  // namespace moldau::sim
