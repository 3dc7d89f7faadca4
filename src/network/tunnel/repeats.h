// Lets a record batch cross a tunnel once. Both ends keep a ring of the pieces that were sent last,
// and drop the oldest by the same rule, so a number names the same piece at both. The sender keeps
// only a hash of each, under a secret: nobody can make a batch that passes for another. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/sip_hash.h"

namespace moldau::tunnel {

// What a piece counts in a ring beyond its bytes.
inline constexpr std::size_t kRingEntryBytes = 256;

struct Piece {
  base::SharedBytes bytes;
  bool repeatable = false;  // of a batch; at most kPieceBytesMax
};

// Cuts a response so that each record batch in it begins a piece, in whichever API and version. It
// goes by the look of batch headers: a wrong guess costs bytes on the tunnel, and changes none.
[[nodiscard]] std::vector<Piece> cut_at_batches(const base::SharedBytes& frame);

class SentRing {
 public:
  SentRing(std::size_t bytes_max, base::SipKey key) : bytes_max_(bytes_max), key_(key) {}

  // The number of an equal piece. Otherwise this one is added, and has to be sent as kKeep.
  [[nodiscard]] std::optional<std::uint64_t> find_or_add(base::Bytes piece);

 private:
  using Numbers = std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t>;
  struct Entry {
    Numbers::iterator place;
    std::size_t bytes = 0;
  };

  std::size_t bytes_max_;
  base::SipKey key_;
  Numbers numbers_;  // by hash
  std::deque<Entry> entries_;
  std::uint64_t next_ = 0;
  std::size_t bytes_ = 0;
};

class KeptRing {
 public:
  explicit KeptRing(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  void add(const base::SharedBytes& piece);
  // Null when the ring does not have it.
  [[nodiscard]] const base::SharedBytes* find(std::uint64_t number) const;
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  std::size_t bytes_max_;
  std::deque<base::SharedBytes> pieces_;
  std::uint64_t first_ = 0;
  std::size_t bytes_ = 0;
};

}  // namespace moldau::tunnel
