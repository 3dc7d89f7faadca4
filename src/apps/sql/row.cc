// Copies of rows, and their bytes as text.
#include "sql/row.h"

#include <algorithm>
#include <array>
#include <cstring>

#include <fmt/core.h>

#include "base/json_text.h"
#include "base/utf8.h"
#include "base/varint.h"

namespace moldau::sql {
namespace {

// As in a record batch.
void append_with_size(const std::optional<base::Bytes>& bytes, base::ByteBuffer& out) {
  std::array<std::byte, base::kVarint32BytesMax> size{};
  const std::size_t used =
      base::write_varint(size.data(), bytes ? static_cast<std::int32_t>(bytes->size()) : -1);
  out.append({size.data(), used});
  if (bytes && !bytes->empty()) out.append(*bytes);
}

void append_quoted(std::string_view text, std::string& out) {
  base::append_json_string(out, text, base::JsonEscapes::kNeededAsNumbers);
}

}  // namespace

KeptRow::KeptRow(base::PartitionIndex partition, base::Offset offset,
                 const record::NewRecord& record) {
  base::ByteBuffer headers;
  for (const record::NewHeader& header : record.headers) {
    append_with_size(base::as_bytes(header.key), headers);
    append_with_size(header.value, headers);
  }
  row_ = {.partition = partition,
          .record = {.offset = offset,
                     .timestamp = record.timestamp,
                     .key = record.key,
                     .value = record.value,
                     .header_count = static_cast<std::int32_t>(record.headers.size()),
                     .header_bytes = headers.span()}};
  keep();
}

KeptRow::KeptRow(const Row& row) : row_(row) { keep(); }

void KeptRow::keep() {
  record::RecordView& record = row_.record;
  const std::array<base::Bytes*, 3> parts{record.key ? &*record.key : nullptr,
                                          record.value ? &*record.value : nullptr,
                                          &record.header_bytes};
  record.size = 0;
  for (const base::Bytes* part : parts) record.size += part != nullptr ? part->size() : 0;
  base::ByteBuffer copy(record.size);
  for (const base::Bytes* part : parts) {
    if (part != nullptr && !part->empty()) copy.append(*part);
  }
  bytes_ = copy.freeze();
  std::size_t at = 0;
  for (base::Bytes* part : parts) {
    if (part == nullptr) continue;
    *part = bytes_.span().subspan(at, part->size());
    at += part->size();
  }
}

bool is_text(base::Bytes bytes) {
  constexpr std::uint64_t kOnes = 0x0101010101010101;
  constexpr std::uint64_t kHighBits = 0x8080808080808080;
  std::string_view text = base::as_text(bytes);
  // Most are ASCII. The last eight bytes may overlap those before them.
  std::uint64_t odd = text.size() < sizeof odd ? kHighBits : 0;
  for (std::size_t at = 0; text.size() >= sizeof odd && at < text.size(); at += sizeof odd) {
    std::uint64_t eight = 0;
    std::memcpy(&eight, text.data() + std::min(at, text.size() - sizeof eight), sizeof eight);
    odd |= eight | (eight - kOnes);
  }
  if ((odd & kHighBits) == 0) return true;
  while (!text.empty()) {
    std::uint64_t eight = 0;
    if (text.size() >= sizeof eight) std::memcpy(&eight, text.data(), sizeof eight);
    // Eight bytes from 1 to 127: a zero would borrow, and so get its high bit.
    if (((eight | (eight - kOnes)) & kHighBits) == 0) {
      text.remove_prefix(sizeof eight);
      continue;
    }
    const bool ascii = static_cast<unsigned char>(text[0]) < 0x80;
    const std::size_t size = ascii ? 1 : base::utf8_character_bytes(text);
    if (size == 0 || text[0] == '\0') return false;
    text.remove_prefix(size);
  }
  return true;
}

std::string headers_json(const record::RecordView& record) {
  std::string json = "{";
  for (const record::HeaderView& header : record.headers()) {
    if (json.size() > 1) json += ',';
    append_quoted(header.key, json);
    json += ':';
    if (!header.value) {
      json += "null";
    } else if (is_text(*header.value)) {
      append_quoted(base::as_text(*header.value), json);
    } else {
      json += R"({"hex":")" + base::to_hex(*header.value) + "\"}";
    }
  }
  return json + "}";
}

std::string place_of(const base::TopicName& topic, const Row& row) {
  return fmt::format("topic {}, partition {}, offset {}", topic.view(), row.partition.value(),
                     row.record.offset.value());
}

}  // namespace moldau::sql
