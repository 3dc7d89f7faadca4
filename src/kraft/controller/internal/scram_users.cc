// Sets and deletes SCRAM credentials. Source: ScramControlManager.java (4.4).
#include <map>
#include <set>
#include <utility>

#include "base/result.h"
#include "controller/internal/decisions.h"
#include "security/scram.h"

namespace moldau::controller {
namespace {

using ScramRequest = wire::AlterUserScramCredentialsRequest;
using ScramOutcome = std::expected<wire::MetadataRecord, ApiError>;

std::expected<security::ScramMechanism, ApiError> scram_mechanism_of(const View& view,
                                                                     const std::string& user,
                                                                     std::int8_t number) {
  if (!view.version().scram()) {
    return refuse(wire::ErrorCode::kUnsupportedVersion,
                  "The current metadata.version does not support SCRAM");
  }
  if (user.empty()) {
    return refuse(wire::ErrorCode::kUnacceptableCredential, "Username must not be empty");
  }
  const auto mechanism = security::scram_numbered(number);
  if (!mechanism) {
    return refuse(wire::ErrorCode::kUnsupportedSaslMechanism, "Unknown SCRAM mechanism");
  }
  return *mechanism;
}

ScramOutcome scram_deletion(const View& view, const ScramRequest::ScramCredentialDeletion& asked) {
  TRY(scram_mechanism_of(view, asked.name, asked.mechanism));
  if (!view.image().scram().contains(metadata::ScramKey{asked.mechanism, asked.name})) {
    return refuse(wire::ErrorCode::kResourceNotFound,
                  "Attempt to delete a user credential that does not exist");
  }
  return wire::RemoveUserScramCredentialRecord{.name = asked.name, .mechanism = asked.mechanism};
}

// `room`: how many more credentials the cluster takes.
ScramOutcome scram_upsertion(const View& view, const ScramRequest::ScramCredentialUpsertion& asked,
                             std::size_t& room) {
  const auto mechanism = TRY(scram_mechanism_of(view, asked.name, asked.mechanism));
  constexpr auto kUnacceptable = wire::ErrorCode::kUnacceptableCredential;
  if (asked.iterations < security::kScramIterationsMin) {
    return refuse(kUnacceptable, "Too few iterations");
  }
  if (asked.iterations > security::kScramIterationsMax) {
    return refuse(kUnacceptable, "Too many iterations");
  }
  if (asked.name.size() > kScramFieldBytesMax || asked.salt.size() > kScramFieldBytesMax) {
    return refuse(kUnacceptable, "The name and the salt may have 1024 bytes each");
  }
  // Anybody could log in with what an empty one gives.
  if (asked.salted_password.size() == 0) {
    return refuse(kUnacceptable, "The salted password must not be empty");
  }
  if (!view.image().scram().contains(metadata::ScramKey{asked.mechanism, asked.name})) {
    if (room == 0) {
      return refuse(wire::ErrorCode::kPolicyViolation,
                    "The cluster has " + std::to_string(kScramCredentialsMax) +
                        " SCRAM credentials, and takes no more. Delete unused ones.");
    }
    --room;
  }
  return security::scram_credential(mechanism, asked.name, asked.salted_password.text(),
                                    asked.salt.text(), asked.iterations);
}

bool deletes_last_credential(const View& view, const wire::RemoveUserScramCredentialRecord& gone) {
  using security::ScramMechanism;
  const auto other = gone.mechanism == std::to_underlying(ScramMechanism::kSha256)
                         ? ScramMechanism::kSha512
                         : ScramMechanism::kSha256;
  return !view.image().scram().contains(
      metadata::ScramKey{static_cast<std::int8_t>(other), gone.name});
}

}  // namespace

// A deleted user knows the HMAC of the tokens that it owns or has asked for. Kafka keeps them.
// These records may exceed kRecordsInDecisionMax: a user must not be able to prevent its deletion.
std::vector<metadata::Record> token_revocations(const View& view,
                                                const std::set<std::string>& principals) {
  std::vector<metadata::Record> records;
  if (principals.empty()) return records;
  for (const auto& [id, token] : view.image().tokens()) {
    if (!principals.contains(token.owner) && !principals.contains(token.requester)) continue;
    records.push_back(view.record(wire::RemoveDelegationTokenRecord{.token_id = id}));
  }
  return records;
}

Decision<wire::AlterUserScramCredentialsResponse> alter_scram_users(const View& view,
                                                                    const ScramRequest& request) {
  const bool too_large =
      request.deletions.size() + request.upsertions.size() > kRecordsInDecisionMax;
  std::map<std::string, ScramOutcome> outcomes;
  // The first error of a user stands.
  const auto note = [&](const std::string& user, const auto& decide) {
    const auto earlier = outcomes.find(user);
    if (too_large) {
      outcomes.emplace(user, refuse(wire::ErrorCode::kPolicyViolation,
                                    "Unable to perform excessively large batch operation."));
    } else if (earlier == outcomes.end()) {
      outcomes.emplace(user, decide());
    } else if (earlier->second) {
      earlier->second = refuse(wire::ErrorCode::kDuplicateResource,
                               "A user credential cannot be altered twice in the same request");
    }
  };
  std::size_t room =
      kScramCredentialsMax - std::min(view.image().scram().size(), kScramCredentialsMax);
  for (const auto& asked : request.deletions) {
    note(asked.name, [&] { return scram_deletion(view, asked); });
  }
  for (const auto& asked : request.upsertions) {
    note(asked.name, [&] { return scram_upsertion(view, asked, room); });
  }
  Decision<wire::AlterUserScramCredentialsResponse> decision;
  std::set<std::string> deleted;
  for (auto& [user, outcome] : outcomes) {
    const auto* gone =
        outcome ? std::get_if<wire::RemoveUserScramCredentialRecord>(&*outcome) : nullptr;
    if (gone != nullptr && deletes_last_credential(view, *gone)) deleted.insert("User:" + user);
    if (outcome) {
      decision.records.push_back(view.record(std::move(*outcome)));
      auto error =
          view.admit(decision.records, decision.records.size() - 1, Claim::kAdministration);
      if (error.failed()) outcome = std::unexpected(std::move(error));
    }
    auto& result = decision.response.results.emplace_back();
    result.user = user;
    result.error_code = outcome ? wire::ErrorCode::kNone : outcome.error().code;
    result.error_message = outcome ? std::nullopt : outcome.error().message;
  }
  // First, since they may fill batches of their own, and the last record makes a decision final.
  const std::vector<metadata::Record> revoked = token_revocations(view, deleted);
  decision.records.insert(decision.records.begin(), revoked.begin(), revoked.end());
  return decision;
}

}  // namespace moldau::controller
