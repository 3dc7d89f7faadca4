// The promotion history of a linked topic lists its terms. A term, or writer period, is the time in
// which one cluster writes the topic. Comparing two clusters' histories decides which of them
// follows the other. These are plain values, usable on any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "link_state/offsets.h"

namespace moldau::links {

// The limits of a stored PromotionHistory. One that exceeds the byte limit drops the start offsets
// of its oldest Terms. One that has too many Terms drops the oldest ones except the first. A
// cluster that wrote the topic in such a Term is still recognized, and keeps all its records.
inline constexpr std::size_t kLineageBytesMax = 32'000;
inline constexpr std::size_t kLineageTermsMax = 100;

struct TopicState;

// Reports whether `word` is valid as Term::id or Term::writer: at most 64 printable ASCII
// characters, without blanks or the separators of the stored text.
[[nodiscard]] bool is_term_word(std::string_view word);

// A period in which one cluster, the "writer", accepts the clients' writes to the topic. A new term
// begins when a mirror is promoted (made writable), or the topic is restored from tiered storage.
struct Term {
  // The id of the topic that clients write in this term. If a promotion began the term, "/STEP"
  // follows, where STEP is the TopicState::step of that promotion.
  std::string id;
  // The id of the cluster that writes in this term; empty if it is unknown.
  std::string writer;
  // The time at which the term began, which is later than that of every earlier term. It is 0 for
  // the first term, and for one that was stored without the full history (see of()). A term that a
  // restore began has the time of the previous term, plus 1 ms if the restored cluster replaced the
  // one that wrote in that term.
  base::Timestamp began{0};
  // The offset in each partition at which the previous term ended; empty if that is unknown.
  Offsets starts;
  // True if the cluster that writes in this term was not replaced when the next term began: it
  // keeps accepting writes, and the next term's topic is an independent copy.
  // PromotionHistory::text() does not include this flag.
  bool spared = false;

  [[nodiscard]] base::TopicId topic_id() const;

  friend bool operator==(const Term&, const Term&) = default;
};

// How the Terms that follow a given Term in a history came about. When two clusters have continued
// from one Term independently, the one with the higher Succession wins.
enum class Succession : std::uint8_t {
  // No later term exists.
  kNone,
  // A restore or a promotion made an independent copy of the topic, and did not replace the cluster
  // that wrote in the given term.
  kCopied,
  // Only restores followed, and they replaced the cluster that wrote in the given term.
  kTakenOver,
  // At least one promotion followed.
  kPromoted,
};

// The terms of one topic: which clusters have written it, in which order, and from which offsets.
class PromotionHistory {
 public:
  explicit PromotionHistory(Term first) : terms_{std::move(first)} {}

  // Builds the history of the topic `id` in the cluster `cluster_id` from the topic's state.
  // Releases up to 0.21.0 may have stored only the last two terms: in HistoryState::term, `parent`
  // and `ends`.
  [[nodiscard]] static PromotionHistory of(const base::TopicId& id, const TopicState& state,
                                           std::string_view cluster_id);
  // Parses the result of text(). Returns std::nullopt if the text is malformed, exceeds the limits
  // above, or repeats a term.
  [[nodiscard]] static std::optional<PromotionHistory> parse(std::string_view text);
  // Reports whether the text has the right syntax. That can be so although parse() rejects it,
  // because it is too long or a restored topic has repeated a term.
  [[nodiscard]] static bool is_well_formed(std::string_view text);
  [[nodiscard]] std::string text() const;

  // Returns the terms, oldest first. There is always at least one.
  [[nodiscard]] const std::vector<Term>& terms() const [[clang::lifetimebound]] { return terms_; }
  [[nodiscard]] const Term& last() const [[clang::lifetimebound]] { return terms_.back(); }
  // Returns the index of the term in terms(), or std::nullopt if the history lacks it.
  [[nodiscard]] std::optional<std::size_t> place_of(std::string_view term_id) const;
  // Returns the offsets below which the topic has the same records as the cluster that wrote it in
  // terms()[place], or std::nullopt if they are unknown. `place` must not be the last term.
  [[nodiscard]] std::optional<Offsets> end_of(std::size_t place) const;
  [[nodiscard]] Succession succession_of(std::size_t place) const;
  // Returns the index in terms() from which on the clusters that wrote the topic are replaced by
  // the one that writes it now. That is the term after the last one with Term::spared, or 0 if
  // there is none.
  [[nodiscard]] std::size_t first_replaced() const;
  // Reports whether the last Term began with a restore that made an independent copy, and did not
  // replace the cluster that wrote the topic before.
  [[nodiscard]] bool ends_as_copy() const;

  [[nodiscard]] PromotionHistory followed_by(Term next) const;
  [[nodiscard]] PromotionHistory restored_as(Term next, bool takes_over) const;
  // Returns this history with the earlier terms, writers, times and offsets that it lacks filled in
  // from `known`.
  [[nodiscard]] PromotionHistory completed_by(const PromotionHistory& known) const;
  // Returns the short form that a link sends to its source in a VisitSource request: the terms from
  // first_replaced() on, without offsets.
  [[nodiscard]] PromotionHistory as_claim() const;

  // Writes the full history into `state`, and the last two terms into their own fields.
  void store(TopicState& state) const;

  friend bool operator==(const PromotionHistory&, const PromotionHistory&) = default;

 private:
  PromotionHistory() = default;
  void fit_limits();

  std::vector<Term> terms_;
};

// The result of comparing the local topic's promotion history with that of another cluster's topic.
struct Verdict {
  enum class Action : std::uint8_t {
    // Both topics are in the same Term, so the one that clients do not write may mirror the other.
    kCopy,
    // The local topic has taken over the writes from the other one, so it does not copy from it.
    kStandBy,
    // The other topic has taken over the writes, so the local one has to become its mirror.
    kFailBack,
    // The topics have no term in common, or both continued independently and nothing shows which
    // did so later.
    kRefuse,
  };

  Action action = Action::kRefuse;
  // True if both topics have continued independently from a common term, as after two failovers.
  // The later promotion wins.
  bool rivals = false;
  // For kFailBack, the offsets below which both topics have the same records; std::nullopt if they
  // are unknown.
  std::optional<Offsets> boundary;
  // How the winning history continued from the last Term that both have. For kCopied the losing
  // cluster never stops accepting writes, because such a copy may be only a test of a failover or a
  // restore.
  Succession by = Succession::kNone;
};

// Compares two promotion histories. Swapping the arguments swaps kStandBy and kFailBack, so two
// clusters reach the same decision without coordinating.
[[nodiscard]] Verdict verdict_on(const PromotionHistory& own, const PromotionHistory& other);

}  // namespace moldau::links
