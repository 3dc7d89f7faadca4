// The generated codecs of our tagged fields as a table, for tests and the fuzzer. A body that is
// empty, text or bytes has no codec. Pure; any loop.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "wire/unknown_tag.h"

namespace moldau::wire {

struct TagCodec {
  std::uint32_t tag = 0;
  std::string_view body;  // the name of the struct
  // Decodes the field and encodes it again. Returns nothing if it is absent or malformed.
  std::optional<UnknownTag> (*recode)(const UnknownTags& tags) = nullptr;
};

[[nodiscard]] std::span<const TagCodec> all_tag_codecs();

}  // namespace moldau::wire
