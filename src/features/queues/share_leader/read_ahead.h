// ReadAhead is the result of one read of a log, with the outline of its batches. Several fetches
// take their batches from it, without a copy. A value.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "logstate/aborted_txn.h"
#include "share/deliveries.h"

namespace moldau::broker::share_leader {

class ReadAhead {
 public:
  using Visit =
      std::function<bool(const share::LogBatch&, const std::function<base::SharedBytes()>&)>;

  ReadAhead() = default;
  // `read`: where the read began, and where the next one goes on. Nothing when the bytes are not
  // whole batches in the order of their offsets. `awaits`: another replica may have the records of
  // placeholders.
  [[nodiscard]] static std::optional<ReadAhead> of(share::Offsets read, base::ByteChain bytes,
                                                   std::span<const logstate::AbortedTxn> aborted,
                                                   bool awaits);

  [[nodiscard]] share::Stretch stretch() const { return {offsets_, batches_}; }
  [[nodiscard]] std::size_t size() const { return bytes_.size(); }
  // The batches at these places of the stretch, which ascend.
  void append_batches(std::span<const std::size_t> places, base::ByteChain& to) const;
  // Calls visit(batch, bytes) until that returns false. bytes() gives the batch in one piece.
  void for_each_batch(const Visit& visit) const;

 private:
  share::Offsets offsets_;
  base::ByteChain bytes_;
  std::vector<share::LogBatch> batches_;
  std::vector<std::size_t> positions_;  // of the batches in the bytes
};

}  // namespace moldau::broker::share_leader
