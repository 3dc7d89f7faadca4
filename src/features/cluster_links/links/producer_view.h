// Interprets the state of linked topics for producers that keep running while another cluster takes
// over as a topic's writer, the cluster in which clients write it. The code does no I/O and runs on
// any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "link_state/linked_topic.h"
#include "txn/requests.h"

namespace moldau::links {

// For this long after a topic that clients wrote here has become a mirror, this cluster expects
// that those clients are yet to be redirected to the cluster that now takes the writes.
inline constexpr std::int64_t kRedirectMsMax = 900'000;

// The part of a topic's link state that the transaction coordinator checks for each transaction.
class WriterState {
 public:
  WriterState() = default;
  explicit WriterState(const LocalTopic& topic);

  // Reports whether the topic rejects writes because the cluster that takes its writes is changing,
  // or has changed within kRedirectMsMax. It is false for a writable topic and for a long-standing
  // mirror.
  [[nodiscard]] bool is_moving(base::Timestamp now) const;
  // Reports whether the topic's writes have moved from one cluster to another since the transaction
  // began, or now go to another cluster. A commit in this cluster would then not cover the whole
  // transaction in the cluster that takes the writes.
  [[nodiscard]] bool has_overtaken(base::Timestamp transaction_began, base::Timestamp now) const;

 private:
  config::LinkState state_ = config::LinkState::kOpen;
  // True if the topic rejects writes because its mirror was promoted by a failover. Unlike a
  // switchover, a failover does not wait for open transactions.
  bool replaced_ = false;
  std::optional<base::Timestamp> mirror_since_;
  std::optional<base::Timestamp> promoted_;
};

// Reports whether another cluster writes, or has written, one of this cluster's topics.
[[nodiscard]] bool may_inherit_producers(const metadata::Image& image);
// Summarizes what the linked topics' logs know about a producer that comes from another cluster.
// `reports` must have been requested for that producer. Returns std::nullopt if a promoted topic
// has state of the producer that was written in this cluster, rather than copied from the other
// one.
[[nodiscard]] std::optional<txn::Past> past_in(const metadata::Image& image,
                                               const Reports& reports);
// Records in `past` whether the producer's transactions had committed group offsets at the point at
// which a topic was promoted (HistoryState::committers).
void add_offsets(txn::Past& past, const metadata::Image& image, const txn::Producer& producer);

// A period in which another cluster wrote this cluster's topics, until a switchover of `link`
// brought them back.
struct RemoteWriterPeriod {
  std::string link;
  // When the local topics became mirrors, by this cluster's clock.
  base::Timestamp left;
  // When the other cluster became the writer, by its own clock.
  base::Timestamp arrived;
};
[[nodiscard]] std::optional<RemoteWriterPeriod> last_remote_writer_period(
    const metadata::Image& image);

}  // namespace moldau::links
