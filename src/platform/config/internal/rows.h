// The parts of the key table, one file an area, and the reasons why a key has no effect. Each
// reason is a clause that follows "<key> has no effect: ". Only table.cc and the keys_*.cc include
// this.
#pragma once

#include <span>
#include <string_view>

#include "config/key.h"

namespace moldau::config::internal {

inline constexpr std::string_view kNoJava = "this node loads no Java classes";
inline constexpr std::string_view kOwnThreads = "the number of loops follows moldau.cores";
inline constexpr std::string_view kAssignsInPlace =
    "the coordinator computes an assignment within the heartbeat that needs it";
inline constexpr std::string_view kNoWriteBuffer = "the coordinator keeps no write buffer";
inline constexpr std::string_view kOneShareAssignor = "share groups always use the simple assignor";
inline constexpr std::string_view kNoWarmups = "no warm-up tasks are assigned, as in Kafka 4.4";
inline constexpr std::string_view kOnlySticky =
    "the sticky assignor is built in, and others are Java classes";
inline constexpr std::string_view kNoTiers =
    "tiered storage is built in: it has no plug-ins, thread pools or index files";
inline constexpr std::string_view kTicketRenewal =
    "sasl.kerberos.ticket.renew.window.factor alone says when a ticket is renewed";
inline constexpr std::string_view kNoAssertions = "a node gets its tokens without assertions";
inline constexpr std::string_view kLoginRetry = "a node logs in again with its next connection";
inline constexpr std::string_view kTokenRefresh =
    "sasl.login.refresh.window.factor alone says when a token is renewed";
inline constexpr std::string_view kOwnMetrics = "metrics are read from /metrics, without samples";
inline constexpr std::string_view kNoPurgatory =
    "waiting requests are removed when they are answered";
inline constexpr std::string_view kOwnBatching =
    "records that arrive during a sync go into the next one";
inline constexpr std::string_view kNoStartLimit = "a start is not limited in time";
inline constexpr std::string_view kFixed = "the value is fixed";
inline constexpr std::string_view kNoUnstable = "nothing that is under development is served";
inline constexpr std::string_view kNoSampling = "the controller's events are not sampled";
inline constexpr std::string_view kNoDirFailure =
    "no timer stops a broker that cannot report a failed directory";
inline constexpr std::string_view kOneMove =
    "each core moves one replica at a time between data directories";
inline constexpr std::string_view kEvenMoves =
    "moves between data directories keep to their rate all the time";
inline constexpr std::string_view kUnusedByKafka = "Kafka itself does not use it any more";

inline constexpr std::string_view kEagerLeader = "a leader responds as soon as it has a record";
inline constexpr std::string_view kFetchersByLoad = "the number of fetchers follows the load";
inline constexpr std::string_view kEvenThrottle = "a throttle keeps to its rate all the time";
inline constexpr std::string_view kNoQueue =
    "requests do not queue; a connection's next one is read when those before it are served";
inline constexpr std::string_view kNoTaskDelay = "background tasks begin with the node";

[[nodiscard]] std::span<const Key> node_rows();
[[nodiscard]] std::span<const Key> network_rows();
[[nodiscard]] std::span<const Key> log_rows();
[[nodiscard]] std::span<const Key> replication_rows();
[[nodiscard]] std::span<const Key> group_rows();
[[nodiscard]] std::span<const Key> transaction_rows();
[[nodiscard]] std::span<const Key> topic_rows();
[[nodiscard]] std::span<const Key> group_key_rows();
[[nodiscard]] std::span<const Key> metrics_rows();

}  // namespace moldau::config::internal
