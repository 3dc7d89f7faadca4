// The text of a fork's ticket, and the topic id that follows from it.
#include "security/fork_ticket.h"

#include <cstdint>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/number_text.h"
#include "security/digest.h"

namespace moldau::security {
namespace {

// Takes the mark and the number behind it off the text.
std::optional<std::int32_t> take_marked_number(std::string_view& text, char mark) {
  if (!text.starts_with(mark)) return std::nullopt;
  std::string_view rest = text.substr(1);
  const auto number = base::take_integer<std::int32_t>(rest);
  if (!number || *number < 0) return std::nullopt;
  text = rest;
  return number;
}

}  // namespace

base::TopicId fork_topic_id(const base::Uuid& secret, const base::TopicName& name) {
  const std::string hash = digest_of(Digest::kSha256, secret.to_string() + name.value());
  const base::Bytes bytes = base::as_bytes(hash);
  base::Uuid id{.msb = base::load_be<std::uint64_t>(bytes.data()),
                .lsb = base::load_be<std::uint64_t>(bytes.data() + sizeof(std::uint64_t))};
  // Version 4, and without the first bit its text does not begin with '-'.
  id.msb = (id.msb & 0x7FFFFFFFFFFF0FFFULL) | 0x4000ULL;
  id.lsb = (id.lsb & 0x3FFFFFFFFFFFFFFFULL) | 0x8000000000000000ULL;
  return base::TopicId(id);
}

std::string to_text(const ForkTicket& ticket) {
  std::string text = ticket.secret.to_string();
  for (const auto& [partition, broker] : ticket.lacking) {
    text += "," + std::to_string(partition.value()) + ":" + std::to_string(broker.value());
  }
  return text;
}

std::optional<ForkTicket> parse_fork_ticket(std::string_view text) {
  const std::string_view first = text.substr(0, text.find(','));
  const std::optional<base::Uuid> secret = base::Uuid::parse(first);
  if (!secret) return std::nullopt;
  ForkTicket ticket{.secret = *secret, .lacking = {}};
  text.remove_prefix(first.size());
  while (!text.empty()) {
    const auto partition = take_marked_number(text, ',');
    const auto broker = take_marked_number(text, ':');
    if (!partition || !broker) return std::nullopt;
    ticket.lacking.emplace_back(base::PartitionIndex(*partition), base::BrokerId(*broker));
  }
  return ticket;
}

}  // namespace moldau::security
