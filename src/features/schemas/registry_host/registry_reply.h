// A registry call on its way to the leader of _schemas, and the leader's response. The types may be
// used on any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "apis/api_context.h"
#include "base/bytes.h"
#include "registry/respond.h"
#include "server/request_context.h"

namespace moldau::broker {

// The response for a schema that is read by id lists at most this many of its subjects. A broker
// caches them with the schema, to check ACLs.
inline constexpr std::size_t kRepliedSubjectsMax = 100;

struct RegistryQuestion {
  std::string method;
  std::string target;
  base::SharedBytes body;
  registry::Call call;
  // The client; nullopt for a broker's own call, which may see everything.
  std::optional<RequestContext> caller;
};

// How a call ended. The numbers are sent between brokers, and are frozen.
enum class CallStatus : std::int8_t {
  kDecided = 0,
  kNotDone = 1,        // The call had no effect, and may be retried.
  kUnknown = 2,        // The call's records may still be committed.
  kDeniedSubject = 3,  // The caller may not see the first of RegistryReply::subjects.
  kDeniedCluster = 4,  // The caller lacks Alter on the cluster.
};

struct RegistryReply {
  registry::Response response;
  CallStatus fate = CallStatus::kDecided;
  std::string change = {};  // Describes the committed change for the audit trail.
  std::vector<std::string> subjects = {};

  [[nodiscard]] bool failed() const {
    return fate == CallStatus::kNotDone || fate == CallStatus::kUnknown;
  }
};

[[nodiscard]] RegistryReply refused_call(registry::Code code, std::string message);
[[nodiscard]] RegistryReply not_done(std::string why);
[[nodiscard]] RegistryReply outcome_unknown(const std::string& why);

// Returns whether the caller has Describe on the subject's topic. A denial is neither logged nor
// audited.
[[nodiscard]] bool sees_subject(const ApiContext& shard, const RegistryQuestion& question,
                                std::string_view subject);
// Turns `outcome` into the response, or into an error if the ACLs deny the caller. The outcome's
// records may be appended only if the response has CallStatus::kDecided.
[[nodiscard]] RegistryReply reply_of(const ApiContext& shard, const RegistryQuestion& question,
                                     registry::Outcome& outcome);

}  // namespace moldau::broker
