// From batches to the entries of their keys, and from an entry back to its record. Pure; any
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/ids.h"
#include "base/sip_hash.h"
#include "lookup/internal/key_entry.h"
#include "lookup/version.h"
#include "record/batch.h"
#include "record/compression.h"
#include "record/error.h"

namespace moldau::lookup::internal {

[[nodiscard]] std::uint64_t key_hash(const base::SipKey& seed, base::Bytes key);

struct ScannedKeys {
  std::vector<KeyEntry> entries;  // by offset
  base::Offset upto{0};           // where the last batch that was looked at ends
  std::size_t bytes = 0;
  bool has_abort = false;  // a marker
};

struct ReadBatch {
  record::BatchHeader header;
  base::SharedBytes body;
  std::optional<record::BatchView> whole;  // always of a compressed one, and of an old format
};

// The tail cache gives each batch as a header and a body, which are not copied unless one of the
// batches is compressed.
[[nodiscard]] record::Result<std::vector<ReadBatch>> batches_in(const base::ByteChain& chain);

// Whether scanning them needs a codec, and so may take long.
[[nodiscard]] bool has_compressed(std::span<const ReadBatch> batches);

// Of records from `from` on. It ends after the batch that makes it `entries_max`.
[[nodiscard]] record::Result<ScannedKeys> scan_keys(std::span<const ReadBatch> batches,
                                                    base::Offset from, const base::SipKey& seed,
                                                    std::size_t entries_max);

struct KeyedRecord {
  base::SharedBytes key;
  Version version;
  std::optional<base::ProducerId> in_transaction_of;
};

// Nothing when the batch has no record with a key at that offset.
[[nodiscard]] record::Result<std::optional<KeyedRecord>> record_in_batch(
    const record::BatchView& batch, base::Offset offset, record::CodecContexts& contexts,
    std::size_t unpacked_bytes_max);

// The size of the record that the bytes begin with, as they claim it.
[[nodiscard]] std::optional<std::size_t> claimed_record_size(base::Bytes bytes);
// Nothing unless the bytes are the entry's record, in an uncompressed batch with that header.
[[nodiscard]] std::optional<KeyedRecord> record_of_entry(const KeyEntry& entry,
                                                         record::BatchHeader header,
                                                         base::SharedBytes bytes,
                                                         record::CodecContexts& contexts);

}  // namespace moldau::lookup::internal
