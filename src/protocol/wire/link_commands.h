// The words of ManageLink and DescribeLinks that both a broker and its client know (frozen).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace moldau::wire {

enum class LinkCommand : std::int8_t {
  kCreate = 0,
  kDelete = 1,
  kPause = 2,
  kResume = 3,
  kSwitchover = 4,
  kCancelSwitchover = 5,
  kFailover = 6,
  kForget = 7,  // its name is the id of a cluster
  kEncrypt = 8,
  kDecrypt = 9,
  kAlter = 10,
  kCheckSwitchover = 11,  // changes nothing
  kSkipGap = 12,
  kRejoin = 13,  // ends a stop at which the source has lost records
  kUndelete = 14,
};

// A link's settings. Those of its login begin with "sasl." and are those of a Kafka client.
namespace link_setting {
inline constexpr std::string_view kMode = "mode";
inline constexpr std::string_view kSource = "source";
inline constexpr std::string_view kTopics = "topics";
inline constexpr std::string_view kGroups = "groups";
inline constexpr std::string_view kRegion = "region";
inline constexpr std::string_view kOwnSettings = "own.settings";
inline constexpr std::string_view kConflicts = "conflicts";
inline constexpr std::string_view kSkipLost = "skip.lost";
// A whole number. What is none, as after release 0.3.0 has encrypted the link, sets no limit.
inline constexpr std::string_view kBytesPerSecond = "bytes.per.second";
// What a mirror copies beside topics: a list of "acls", "quotas" and "users".
inline constexpr std::string_view kCopy = "copy";
inline constexpr std::string_view kTls = "tls";
inline constexpr std::string_view kTlsAnyHost = "tls.any.host";
// The content of a store in base64; with kPassword behind the name, its password.
inline constexpr std::string_view kTlsTrust = "tls.trust";
inline constexpr std::string_view kTlsIdentity = "tls.identity";
inline constexpr std::string_view kTlsKey = "tls.key";
inline constexpr std::string_view kPassword = ".password";
inline constexpr std::string_view kTlsKeySecret = "tls.key.secret";
inline constexpr std::string_view kMechanism = "sasl.mechanism";
inline constexpr std::string_view kMechanisms = "sasl.mechanisms";  // as librdkafka calls it
// Brokers set these. The third one says how the credentials are encrypted, and with which key.
inline constexpr std::string_view kId = "id";
inline constexpr std::string_view kPaused = "paused";
inline constexpr std::string_view kEncrypted = "encrypted";
// Begins the names under which a link notes the ACLs, quotas and users of its source.
inline constexpr std::string_view kLedgerPrefix = "ledger.";
// No link stores it. Brokers of 0.21.0 expect it in a change of those, and the controller skips it.
inline constexpr std::string_view kCopiesAccess = "copies.access";

// Every setting that is not known to be harmless is hidden, and encrypted.
[[nodiscard]] constexpr bool is_credential(std::string_view name) {
  constexpr std::array kOpen = {kMode,           kSource,     kTopics, kGroups,     kRegion,
                                kConflicts,      kSkipLost,   kTls,    kTlsAnyHost, kOwnSettings,
                                kMechanism,      kMechanisms, kId,     kPaused,     kEncrypted,
                                kBytesPerSecond, kCopy};
  return std::ranges::find(kOpen, name) == kOpen.end();
}
}  // namespace link_setting

// What a link does with a topic.
namespace link_word {
inline constexpr std::string_view kStarting = "starting";
inline constexpr std::string_view kMirroring = "mirroring";
inline constexpr std::string_view kMerging = "merging";
inline constexpr std::string_view kDraining = "draining";
inline constexpr std::string_view kPromoting = "promoting";
inline constexpr std::string_view kPromoted = "promoted";
inline constexpr std::string_view kFailingBack = "failing-back";
inline constexpr std::string_view kStandby = "standby";
inline constexpr std::string_view kRefused = "refused";
inline constexpr std::string_view kStopped = "stopped";
// And of a link as a whole, beside kStarting and kStopped.
inline constexpr std::string_view kRunning = "running";
inline constexpr std::string_view kRetrying = "retrying";
inline constexpr std::string_view kPaused = "paused";
inline constexpr std::string_view kDeleted = "deleted";
}  // namespace link_word

}  // namespace moldau::wire
