#include "record/record_check.h"

#include "record/internal/record_codec.h"

namespace moldau::record {

std::optional<base::Bytes> CheckedRecord::last_header(std::string_view name) const {
  internal::MemoryCursor in(encoded_headers.data(),
                            encoded_headers.data() + encoded_headers.size());
  const auto next = [&in]() -> std::optional<base::Bytes> {
    std::int32_t size = 0;
    if (!in.varint(size) || size < 0) return std::nullopt;
    const std::byte* begin = in.at();
    if (!internal::skip_sized(in, size)) return std::nullopt;
    return base::Bytes(begin, in.at());
  };
  std::optional<base::Bytes> found;
  for (std::int32_t i = 0; i < header_count; ++i) {
    const auto header_name = next();
    const auto header_value = next();
    if (header_name && base::as_text(*header_name) == name) found = header_value;
  }
  return found;
}

}  // namespace moldau::record
