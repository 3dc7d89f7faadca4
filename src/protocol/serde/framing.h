// How a key or a value names its schema: by a zero byte and an id of four bytes before the payload,
// or by a header. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "base/bytes.h"
#include "base/endian.h"
#include "base/uuid.h"

namespace moldau::serde {

inline constexpr std::string_view kKeySchemaHeader = "__key_schema_id";
inline constexpr std::string_view kValueSchemaHeader = "__value_schema_id";

using SchemaName = std::variant<std::int32_t, base::Uuid>;  // an id, or a GUID

struct Framed {
  SchemaName schema;
  base::Bytes payload;
  // With a header, Protobuf's message indexes follow the GUID there, and not in `payload`.
  base::Bytes indexes;
};

inline constexpr std::byte kIdMagic{0};
inline constexpr std::size_t kIdFrameBytes = 5;

// Inline, since a broker asks it of every record.
[[nodiscard]] inline std::optional<std::int32_t> id_in(base::Bytes bytes) {
  if (bytes.size() < kIdFrameBytes || bytes[0] != kIdMagic) return std::nullopt;
  return base::load_be<std::int32_t>(&bytes[1]);
}

// `header` is the value of the last header of that name. Nothing if neither names a schema.
[[nodiscard]] std::optional<Framed> unframe(base::Bytes bytes, std::optional<base::Bytes> header);
// What Schema takes. It lies in `scratch` if it has to be put together.
[[nodiscard]] base::Bytes payload_of(const Framed& framed, std::string& scratch);
[[nodiscard]] std::string frame(std::int32_t id, std::string_view payload);

// As a registry writes it: 36 characters with hyphens.
[[nodiscard]] std::string guid_text(const base::Uuid& guid);
[[nodiscard]] std::optional<base::Uuid> parse_guid(std::string_view text);
// "id 7" or "GUID ...", for messages.
[[nodiscard]] std::string describe(const SchemaName& name);

}  // namespace moldau::serde
