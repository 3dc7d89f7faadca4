// Which cluster the operator means to write the topic. It follows from the commands that were
// given, and from no verdict of the product. Values.
#pragma once

#include <array>
#include <cstdint>

#include "sim/search/images.h"

namespace moldau::sim::search {

inline constexpr Cluster kClustersMax = 3;
inline constexpr Cluster kNobody = kClustersMax;
inline constexpr std::uint8_t kTermsMax = 8;

// Terms are numbered in the order in which they begin. The clusters' clocks follow that order.
using TermNumber = std::uint8_t;

// The operator means the last term that is real, and that comes from real terms only.
enum class Purpose : std::uint8_t { kReal, kRehearsal, kRevoked };

struct MeantTerm {
  Cluster writer = kNobody;
  Purpose purpose = Purpose::kReal;
  std::uint8_t attempt = 0;  // of the switchover that has begun it
  std::uint8_t lineage = 0;  // a bit for itself, and for each term that it comes from

  friend bool operator==(const MeantTerm&, const MeantTerm&) = default;
};

struct Intentions {
  std::array<MeantTerm, kTermsMax> terms{};
  TermNumber count = 0;
  std::uint8_t retired = 0;  // a bit for each term whose topic is deleted, or has failed back

  TermNumber begin(MeantTerm term) {
    term.lineage |= static_cast<std::uint8_t>(1 << count);
    terms.at(count) = term;
    return count++;
  }
  void retire(Cluster cluster) {
    for (TermNumber i = 0; i < count; ++i) {
      if (terms[i].writer == cluster) retired |= static_cast<std::uint8_t>(1 << i);
    }
  }
  // The rehearsals that the term comes from become real.
  void take_over(TermNumber term) {
    for (TermNumber i = 0; i < count; ++i) {
      if (comes_from(term, i) && terms[i].purpose == Purpose::kRehearsal)
        terms[i].purpose = Purpose::kReal;
    }
  }
  void revoke(TermNumber fenced, Cluster mirror, std::uint8_t attempt) {
    for (TermNumber i = fenced + 1; i < count; ++i) {
      if (comes_from(i, fenced) && terms[i].writer == mirror && terms[i].attempt == attempt) {
        terms[i].purpose = Purpose::kRevoked;
      }
    }
  }

  [[nodiscard]] bool comes_from(TermNumber term, TermNumber earlier) const {
    return (terms[term].lineage >> earlier & 1) != 0;
  }
  [[nodiscard]] bool is_real(TermNumber term) const {
    for (TermNumber i = 0; i <= term; ++i) {
      if (comes_from(term, i) && terms[i].purpose != Purpose::kReal) return false;
    }
    return true;
  }
  [[nodiscard]] TermNumber last_real_of(TermNumber term) const {
    TermNumber real = term;
    while (!comes_from(term, real) || !is_real(real)) --real;
    return real;
  }
  // Only its source knows that a switchover was revoked, so it wins against an earlier rival.
  [[nodiscard]] bool has_revoked_rival() const {
    const TermNumber term = current();
    for (TermNumber i = term + 1; i < count; ++i) {
      if (terms[i].purpose == Purpose::kRevoked && !comes_from(i, term)) return true;
    }
    return false;
  }
  [[nodiscard]] TermNumber current() const {
    TermNumber term = count - 1;
    while (!is_real(term)) --term;
    return term;
  }
  [[nodiscard]] Cluster writer() const {
    const TermNumber term = current();
    return (retired >> term & 1) != 0 ? kNobody : terms[term].writer;
  }

  friend bool operator==(const Intentions&, const Intentions&) = default;
};

}  // namespace moldau::sim::search
