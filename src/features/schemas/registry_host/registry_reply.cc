#include "registry_host/registry_reply.h"

#include <algorithm>
#include <utility>

namespace moldau::broker {

RegistryReply refused_call(registry::Code code, std::string message) {
  return {.response = registry::Refusal{.code = code, .message = std::move(message)}.response()};
}

RegistryReply not_done(std::string why) {
  RegistryReply reply = refused_call(registry::Code::kNoLeader, std::move(why));
  reply.fate = CallStatus::kNotDone;
  return reply;
}

RegistryReply outcome_unknown(const std::string& why) {
  RegistryReply reply =
      refused_call(registry::Code::kTimedOut, why + " The change may or may not have been made.");
  reply.fate = CallStatus::kUnknown;
  return reply;
}

bool sees_subject(const ApiContext& shard, const RegistryQuestion& question,
                  std::string_view subject) {
  return !question.caller ||
         shard.authorizer().allows(*question.caller, Operation::kDescribe, ResourceType::kTopic,
                                   registry::topic_of(subject));
}

RegistryReply reply_of(const ApiContext& shard, const RegistryQuestion& question,
                       registry::Outcome& outcome) {
  const auto sees = [&](const std::string& one) { return sees_subject(shard, question, one); };
  const auto denied = [](CallStatus fate, std::string message, std::vector<std::string> subjects) {
    RegistryReply reply = refused_call(registry::Code::kDenied, std::move(message));
    reply.fate = fate;
    reply.subjects = std::move(subjects);
    return reply;
  };
  // Ids are easy to guess, so knowing one is no right.
  if (!outcome.sees_one_of.empty() && std::ranges::none_of(outcome.sees_one_of, sees)) {
    return denied(CallStatus::kDeniedSubject,
                  "Reading a schema needs Describe on the topic of one of its subjects.",
                  {outcome.sees_one_of.front()});
  }
  if (const auto hidden = std::ranges::find_if_not(outcome.sees_all_of, sees);
      hidden != outcome.sees_all_of.end()) {
    return denied(CallStatus::kDeniedSubject,
                  "The reference to subject '" + *hidden + "' needs Describe on the topic " +
                      std::string(registry::topic_of(*hidden)) + ".",
                  {*hidden});
  }
  if (outcome.alters_cluster && question.caller &&
      !shard.authorizer().allows(*question.caller, Operation::kAlter, ResourceType::kCluster,
                                 kClusterResource)) {
    return denied(CallStatus::kDeniedCluster,
                  "The mode IMPORT needs Alter on the cluster, because all subjects share the ids.",
                  {});
  }
  outcome.sees_one_of.resize(std::min(outcome.sees_one_of.size(), kRepliedSubjectsMax));
  return {.response = std::move(outcome.response),
          .change = std::move(outcome.change),
          .subjects = std::move(outcome.sees_one_of)};
}

}  // namespace moldau::broker
