#include "config/term_epochs.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"
#include "base/number_text.h"
#include "base/text.h"
#include "config/link_settings.h"

namespace moldau::config {
namespace {

// An epoch and two separators.
constexpr std::size_t kTermHeadBytesMax = 12;

struct TermText {
  base::LeaderEpoch first_epoch;
  std::string_view offsets;
};

std::int32_t epochs_of_term(base::LeaderEpoch from) {
  const std::int32_t room = kLinkedEpochMax.value() - std::max(from.value(), 0);
  return std::max(room / kTermsInRoom, kEpochsOfTermMin);
}

std::vector<TermText> term_texts_in(std::string_view text) {
  std::vector<TermText> terms;
  for (const std::string_view field : fields_of(text, '|')) {
    const std::size_t cut = field.find(';');
    const std::int64_t first = base::parse_integer(field.substr(0, cut)).value_or(0);
    const std::int64_t before = terms.empty() ? 0 : terms.back().first_epoch.value();
    if (cut == std::string_view::npos || first <= before || first > kLinkedEpochMax.value()) {
      return {};
    }
    terms.push_back({base::LeaderEpoch(static_cast<std::int32_t>(first)), field.substr(cut + 1)});
  }
  return terms;
}

// A request asks for each partition by itself, so the others are not parsed.
base::Offset term_offset_in(std::string_view offsets, base::PartitionIndex partition) {
  if (offsets.empty()) return base::kNoOffset;
  for (std::int32_t i = 0; i < partition.value(); ++i) {
    const std::size_t comma = offsets.find(',');
    // The partition was made later, and has nothing of the earlier terms.
    if (comma == std::string_view::npos) return base::Offset(0);
    offsets.remove_prefix(comma + 1);
  }
  const auto number = base::parse_integer(offsets.substr(0, offsets.find(',')));
  return std::max(base::Offset(number.value_or(-1)), base::kNoOffset);
}

}  // namespace

std::optional<base::LeaderEpoch> first_epoch_after(base::LeaderEpoch highest) {
  if (highest.value() > kLinkedEpochMax.value() - kEpochsOfTermMin) return std::nullopt;
  return highest + epochs_of_term(highest);
}

std::optional<base::LeaderEpoch> promoted_epoch_after(base::LeaderEpoch highest,
                                                      std::string_view cluster_id) {
  const std::optional<base::LeaderEpoch> least = first_epoch_after(highest);
  if (!least) return std::nullopt;
  base::Fnv64 hash;
  hash.add(cluster_id);
  const auto choices = static_cast<std::uint64_t>(epochs_of_term(highest) / 8);
  return std::min(*least + static_cast<std::int32_t>(hash.value() % choices), kLinkedEpochMax);
}

// A promotion lies up to 3/8 of a term above a restore. A skip for a broker goes beyond 2/5.
base::LeaderEpoch epoch_above_rivals(base::LeaderEpoch first) {
  return std::min(first + (epochs_of_term(first) / 5 * 2), kLinkedEpochMax);
}

bool is_of_later_term(base::LeaderEpoch epoch, base::LeaderEpoch own) {
  return std::int64_t{epoch.value()} - own.value() > epochs_of_term(own) / 2;
}

std::vector<TermStart> term_starts_of(const Values& topic, base::PartitionIndex partition) {
  std::vector<TermStart> starts;
  for (const TermText& term : term_texts_in(text_at(topic, kTermEpochsKey))) {
    starts.push_back({term.first_epoch, term_offset_in(term.offsets, partition)});
  }
  return starts;
}

base::LeaderEpoch term_epoch_of(const Values& topic) {
  const std::vector<TermText> terms = term_texts_in(text_at(topic, kTermEpochsKey));
  return terms.empty() ? base::LeaderEpoch(0) : terms.back().first_epoch;
}

std::string with_term(std::string_view text, base::LeaderEpoch first_epoch,
                      const std::vector<base::Offset>& starts) {
  const std::string offsets = offsets_text(starts).value_or("");
  std::vector<TermText> terms = term_texts_in(text);
  std::erase_if(terms, [&](const TermText& term) { return term.first_epoch >= first_epoch; });
  terms.push_back({first_epoch, offsets});
  while (terms.size() > kTermEpochsMax) terms.erase(terms.begin());
  std::size_t bytes = 0;
  for (const TermText& term : terms) bytes += kTermHeadBytesMax + term.offsets.size();
  std::string longer;
  for (TermText& term : terms) {
    if (bytes > kTermEpochsBytesMax) bytes -= std::exchange(term.offsets, {}).size();
    base::append_listed(longer, fmt::format("{};{}", term.first_epoch.value(), term.offsets), "|");
  }
  return longer;
}

}  // namespace moldau::config
