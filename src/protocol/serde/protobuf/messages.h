// One message's bytes: checked, written as JSON, and made from JSON. README.md has the mapping.
#pragma once

#include <cstddef>
#include <cstdint>
#include <google/protobuf/descriptor.h>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "serde/internal/json.h"
#include "serde/schema.h"

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// Fields at their defaults are written too, so two bytes can stand for much JSON.
inline constexpr std::size_t kJsonBytesBase = std::size_t{4} << 20;
inline constexpr std::size_t kJsonBytesPerByte = 32;

// Members that say what the plain values cannot. No field can have such a name.
inline constexpr std::string_view kTypeMember = "@type";
inline constexpr std::string_view kUnsetMember = "@unset";  // names of fields that show a default
inline constexpr std::string_view kExactMember = "@exact";  // fields that JSON holds only in part
inline constexpr std::string_view kUnknownMember = "@unknown";  // fields that the schema lacks
// For each field of decimals, a number or kOwnDigits. It tells nothing of a value that is hidden.
inline constexpr std::string_view kPrecisionMember = "@precision";
inline constexpr std::string_view kOwnDigits = "digits";  // each has its own count, as from Java

class LaterNames;

// The types of one schema.
struct Types {
  const pb::DescriptorPool* pool = nullptr;
  // Only of messages that have some, and sorted by number.
  std::map<const pb::Descriptor*, std::vector<const pb::FieldDescriptor*>> required;

  void note_required(const pb::Descriptor& type);  // with its nested messages
};

// Fields that the schema lacks pass if they are well-formed: a program may hand them on.
[[nodiscard]] Result<void> check_message(const Types& types, const pb::Descriptor& type,
                                         std::string_view bytes);
// `bytes` have passed check_message(). A query may hide a field, and encodes nothing again. It gets
// no member that holds fields' bytes.
[[nodiscard]] Result<void> append_json(const Types& types, const pb::Descriptor& type,
                                       std::string_view bytes, std::string& out,
                                       const Reading* query = nullptr, LaterNames* later = nullptr);
// Of a printed decimal, without its leading zeros. At least 1.
[[nodiscard]] std::uint32_t digits_in(std::string_view decimal);
// Whether `other` has a field for each one that append_json() writes.
[[nodiscard]] bool has_names_of(const Types& types, const pb::Descriptor& other,
                                const pb::Descriptor& type, std::string_view bytes);
// By its name, its JSON name, or an extension's name in brackets; or null.
[[nodiscard]] const pb::FieldDescriptor* field_named(const Types& types, const pb::Descriptor& type,
                                                     std::string_view name);
// Whether the seconds of a Timestamp that is given as an object may be in another unit.
enum class TimeUnits : std::uint8_t { kUnchecked, kChecked };
// The bytes may lack a required field, or nest too deep: check_message() tells.
[[nodiscard]] Result<void> append_message(const Types& types, const pb::Descriptor& type,
                                          const json::Value& value, std::string& out,
                                          TimeUnits units);

}  // namespace moldau::serde::protobuf
