// A call on its way to the leader of _schemas, and what comes back. Any loop.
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

// Of a schema that is read by id; a broker keeps them with its copy, to ask the ACLs.
inline constexpr std::size_t kRepliedSubjectsMax = 100;

struct RegistryQuestion {
  std::string method;
  std::string target;
  base::SharedBytes body;
  registry::Call call;
  std::optional<RequestContext> caller;  // nothing: a broker, which sees all
};

// The numbers are sent between brokers (frozen).
enum class Fate : std::int8_t {
  kDecided = 0,
  kNotDone = 1,        // it may be asked again
  kUnknown = 2,        // its records may yet be committed
  kDeniedSubject = 3,  // the caller may not see the first of `subjects`
  kDeniedCluster = 4,  // the caller lacks Alter on the cluster
};

struct RegistryReply {
  registry::Response response;
  Fate fate = Fate::kDecided;
  std::string change = {};  // what was committed, for the audit trail
  std::vector<std::string> subjects = {};

  [[nodiscard]] bool failed() const { return fate == Fate::kNotDone || fate == Fate::kUnknown; }
};

[[nodiscard]] RegistryReply refused_call(registry::Code code, std::string message);
[[nodiscard]] RegistryReply not_done(std::string why);
[[nodiscard]] RegistryReply outcome_unknown(const std::string& why);

// Leaves no trace of a denial.
[[nodiscard]] bool sees_subject(const ApiContext& shard, const RegistryQuestion& question,
                                std::string_view subject);
// The outcome as the caller may have it. Its records count only if the fate is kDecided.
[[nodiscard]] RegistryReply reply_of(const ApiContext& shard, const RegistryQuestion& question,
                                     registry::Outcome& outcome);

}  // namespace moldau::broker
