// The history of a linked topic, and what follows from two of them. A term is the time in which one
// cluster writes the topic. Values; any loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "link_state/offsets.h"
#include "metadata/image.h"

namespace moldau::links {

// Beyond these a lineage forgets where its oldest terms ended, and then those terms but the first.
// A former writer of such a term is still found out, and keeps all its records.
inline constexpr std::size_t kLineageBytesMax = 32'000;
inline constexpr std::size_t kLineageTermsMax = 100;

struct TopicState;

// Whether it may be a term's id or writer.
[[nodiscard]] bool is_term_word(std::string_view word);

struct Term {
  std::string id;      // that of the topic that is written; after a promotion with "/STEP"
  std::string writer;  // a cluster id; empty: unknown
  // Later than that of every term before it. 0 for the first term, and below moldau.version 3.
  // A restore has the time of the term before it, and 1 ms more if it has taken that writer over.
  base::Timestamp began{0};
  Offsets starts;  // where the term before it ended; empty: unknown
  // The next term is a copy beside this one, whose writer goes on. It is not part of the text.
  bool spared = false;

  [[nodiscard]] base::TopicId topic_id() const;

  friend bool operator==(const Term&, const Term&) = default;
};

// How the terms after a certain one came about. Of two rivals the higher one wins.
enum class Succession : std::uint8_t {
  kNone,
  kCopied,     // by a restore or a promotion that has left that term's writer alone
  kTakenOver,  // by restores
  kPromoted,   // by at least one promotion
};

class Lineage {
 public:
  explicit Lineage(Term first) : terms_{std::move(first)} {}

  // Of the topic with this id in that cluster. Where the whole lineage is not stored, or a node of
  // release 0.3.0 has gone on without it, the last two terms come from the older settings.
  [[nodiscard]] static Lineage of(const base::TopicId& id, const TopicState& state,
                                  std::string_view cluster_id);
  [[nodiscard]] static std::optional<Lineage> parse(std::string_view text);
  // Also when parse() has no use for it: it is too long, or a restored topic has repeated a term.
  [[nodiscard]] static bool is_well_formed(std::string_view text);
  [[nodiscard]] std::string text() const;

  // The oldest comes first; never empty.
  [[nodiscard]] const std::vector<Term>& terms() const [[clang::lifetimebound]] { return terms_; }
  [[nodiscard]] const Term& last() const [[clang::lifetimebound]] { return terms_.back(); }
  [[nodiscard]] std::optional<std::size_t> place_of(std::string_view term_id) const;
  // Below these offsets the topic has what the writer of that term had; nothing when they are not
  // known. Not for the last term.
  [[nodiscard]] std::optional<Offsets> end_of(std::size_t place) const;
  [[nodiscard]] Succession succession_of(std::size_t place) const;
  // The place of the first term whose writer the last term replaces: the one behind all spared.
  [[nodiscard]] std::size_t first_replaced() const;
  // Whether its last term is a restore that has left the writer before it alone.
  [[nodiscard]] bool ends_as_copy() const;

  [[nodiscard]] Lineage followed_by(Term next) const;
  [[nodiscard]] Lineage restored_as(Term next, bool takes_over) const;
  // With what `known` has of the same history and this one lacks.
  [[nodiscard]] Lineage completed_by(const Lineage& known) const;
  // What a visit tells: the terms from first_replaced() on, without offsets.
  [[nodiscard]] Lineage as_claim() const;

  // The last two terms as every release reads them, and all of it if `whole`.
  void store(TopicState& state, bool whole) const;

  friend bool operator==(const Lineage&, const Lineage&) = default;

 private:
  Lineage() = default;
  void fit_limits();

  std::vector<Term> terms_;
};

// Whether the cluster's moldau.version lets it store whole lineages.
[[nodiscard]] bool keeps_lineages(const metadata::Image& image);

struct Verdict {
  enum class Action : std::uint8_t {
    kCopy,      // both are in the same term: the one that does not write it may copy the other
    kStandBy,   // the own term has replaced the other's
    kFailBack,  // the other's term has replaced the own one
    kRefuse,    // they have no term in common, or nothing tells which of two rivals is later
  };

  Action action = Action::kRefuse;
  // Both have gone on from a common term, as after two failovers. The later promotion wins.
  bool rivals = false;
  // Of kFailBack: the offsets below which both have the same records; nothing when not known.
  std::optional<Offsets> boundary;
  // Of the lineage that wins. No writer gives way to kCopied, which may be a rehearsal.
  Succession by = Succession::kNone;
};

// With its arguments swapped, kStandBy and kFailBack swap. So two clusters agree without talking.
[[nodiscard]] Verdict verdict_on(const Lineage& own, const Lineage& other);

}  // namespace moldau::links
