#include "serde/internal/formats.h"

namespace moldau::serde::internal {

Result<SchemaPtr> parse_avro(std::string_view, std::span<const Reference>) {
  return std::unexpected(Error{.message = "This format is not served."});
}

}  // namespace moldau::serde::internal
