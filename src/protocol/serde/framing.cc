#include "serde/framing.h"

#include <array>

#include <fmt/core.h>

#include "base/endian.h"
#include "base/number_text.h"

namespace moldau::serde {
namespace {

constexpr std::byte kGuidMagic{1};
constexpr std::size_t kGuidFrameBytes = 17;

}  // namespace

std::optional<Framed> unframe(base::Bytes bytes, std::optional<base::Bytes> header) {
  if (!header) {
    const auto id = id_in(bytes);
    if (!id) return std::nullopt;
    return Framed{.schema = *id, .payload = bytes.subspan(kIdFrameBytes)};
  }
  if (const auto id = id_in(*header)) {
    return Framed{.schema = *id, .payload = bytes, .indexes = header->subspan(kIdFrameBytes)};
  }
  if (header->size() < kGuidFrameBytes || (*header)[0] != kGuidMagic) return std::nullopt;
  const base::Uuid guid{.msb = base::load_be<std::uint64_t>(&(*header)[1]),
                        .lsb = base::load_be<std::uint64_t>(&(*header)[9])};
  return Framed{.schema = guid, .payload = bytes, .indexes = header->subspan(kGuidFrameBytes)};
}

base::Bytes payload_of(const Framed& framed, std::string& scratch) {
  if (framed.indexes.empty()) return framed.payload;
  scratch.assign(base::as_text(framed.indexes)).append(base::as_text(framed.payload));
  return base::as_bytes(scratch);
}

std::string frame(std::int32_t id, std::string_view payload) {
  std::array<std::byte, kIdFrameBytes> head{kIdMagic};
  base::store_be(&head[1], id);
  return std::string(base::as_text(head)).append(payload);
}

std::string guid_text(const base::Uuid& guid) {
  std::string text = fmt::format("{:016x}{:016x}", guid.msb, guid.lsb);
  for (const std::size_t at : {8U, 13U, 18U, 23U}) text.insert(at, 1, '-');
  return text;
}

std::optional<base::Uuid> parse_guid(std::string_view text) {
  if (text.size() != 36) return std::nullopt;
  std::string digits(text);
  for (const std::size_t at : {23U, 18U, 13U, 8U}) {
    if (digits[at] != '-') return std::nullopt;
    digits.erase(at, 1);
  }
  const auto msb = base::parse_integer<std::uint64_t, 16>(digits.substr(0, 16));
  const auto lsb = base::parse_integer<std::uint64_t, 16>(digits.substr(16));
  if (!msb || !lsb) return std::nullopt;
  return base::Uuid{.msb = *msb, .lsb = *lsb};
}

std::string describe(const SchemaName& name) {
  if (const auto* id = std::get_if<std::int32_t>(&name)) return fmt::format("id {}", *id);
  return "GUID " + guid_text(std::get<base::Uuid>(name));
}

}  // namespace moldau::serde
