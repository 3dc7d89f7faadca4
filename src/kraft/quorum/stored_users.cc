#include "quorum/stored_users.h"

#include <variant>

namespace moldau::broker {

void StoredUsers::replay(const metadata::Record& record) {
  if (const auto* user = std::get_if<wire::UserScramCredentialRecord>(&record.record)) {
    // A copy of its own: the decoded one pins the block of its batch.
    auto& kept = users[{.mechanism = user->mechanism, .user = user->name}] = *user;
    kept.salt = user->salt.compacted();
    kept.stored_key = user->stored_key.compacted();
    kept.server_key = user->server_key.compacted();
  }
  if (const auto* gone = std::get_if<wire::RemoveUserScramCredentialRecord>(&record.record)) {
    users.erase({.mechanism = gone->mechanism, .user = gone->name});
  }
  bootstrapped = bootstrapped || std::holds_alternative<wire::FeatureLevelRecord>(record.record);
}

}  // namespace moldau::broker
