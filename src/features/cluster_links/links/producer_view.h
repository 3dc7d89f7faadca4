// What the state of linked topics means for producers that keep running. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "link_state/linked_topic.h"
#include "txn/requests.h"

namespace moldau::links {

// For so long a former writer expects that its address is still to be turned.
inline constexpr std::int64_t kTurnOfAddressMsMax = 900'000;

// The part of a topic's state that is asked for each transaction.
class WriterState {
 public:
  WriterState() = default;
  explicit WriterState(const LocalTopic& topic);

  // It takes no writes, and is no mirror at rest.
  [[nodiscard]] bool is_moving(base::Timestamp now) const;
  // Whether the topic's writer would not have a commit of the transaction.
  [[nodiscard]] bool has_overtaken(base::Timestamp transaction_began, base::Timestamp now) const;

 private:
  config::LinkState state_ = config::LinkState::kOpen;
  bool replaced_ = false;  // fenced after a failover, which has not waited for transactions
  std::optional<base::Timestamp> mirror_since_;
  std::optional<base::Timestamp> promoted_;
};

// Whether another cluster writes, or has written, one of the topics.
[[nodiscard]] bool may_inherit_producers(const metadata::Image& image);
// `reports` were asked for one producer. Nothing when it has written here as this cluster's own.
[[nodiscard]] std::optional<txn::Past> past_in(const metadata::Image& image,
                                               const Reports& reports);
// Adds whether the cuts of the promotions have offsets that the producer has committed.
void add_offsets(txn::Past& past, const metadata::Image& image, const txn::Producer& producer);

// Topics of this cluster had another writer, until a switchover of the link brought them back.
struct TimeAway {
  std::string link;
  base::Timestamp left;     // by this cluster's clock
  base::Timestamp arrived;  // at that writer, by its clock
};
[[nodiscard]] std::optional<TimeAway> last_time_away(const metadata::Image& image);

}  // namespace moldau::links
