// A fork's replicas stage its files under the id that the topic will have, so its creator has to
// know that id beforehand. The id is a hash of a secret that the creator draws: nobody can choose
// the id of another topic, and so nobody can come by that topic's files. CreateTopics carries the
// secret in a setting that is not stored. Pure; any thread.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/uuid.h"

namespace moldau::security {

inline constexpr std::string_view kForkTicketKey = "moldau.fork.ticket";

struct ForkTicket {
  base::Uuid secret;
  // Replicas that have staged nothing: they begin outside of the ISR.
  std::vector<std::pair<base::PartitionIndex, base::BrokerId>> lacking;

  friend bool operator==(const ForkTicket&, const ForkTicket&) = default;
};

[[nodiscard]] base::TopicId fork_topic_id(const base::Uuid& secret, const base::TopicName& name);

// "SECRET,PARTITION:BROKER,..."
[[nodiscard]] std::string to_text(const ForkTicket& ticket);
[[nodiscard]] std::optional<ForkTicket> parse_fork_ticket(std::string_view text);

}  // namespace moldau::security
