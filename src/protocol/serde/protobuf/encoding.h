// Protobuf's encoding, read in place. libprotobuf's parser would build each message on the heap,
// and tells neither which field is wrong nor that one has the wrong wire type.
#pragma once

#include <cstddef>
#include <cstdint>
#include <google/protobuf/descriptor.h>
#include <string>
#include <string_view>

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// The numbers are frozen.
enum class WireType : std::uint8_t {
  kVarint = 0,
  kFixed64 = 1,
  kSized = 2,
  kGroup = 3,
  kGroupEnd = 4,
  kFixed32 = 5,
};

struct WireField {
  int number = 0;  // 0 when the tag is wrong
  WireType type = WireType::kVarint;
  std::uint64_t bits = 0;  // of a number
  std::string_view bytes;  // of a sized value, or between the tags of a group
  std::size_t place = 0;   // among the fields of its message, for a reader that counts them
};

[[nodiscard]] WireType wire_type_of(const pb::FieldDescriptor& field);
// A field of the message, an extension that `pool` knows, or null.
[[nodiscard]] const pb::FieldDescriptor* field_numbered(const pb::Descriptor& type, int number,
                                                        const pb::DescriptorPool& pool);

// Of a field that is neither repeated nor a message.
[[nodiscard]] WireField default_of(const pb::FieldDescriptor& field);

// Each takes something off the front of `rest`.
[[nodiscard]] inline bool take_varint(std::string_view& rest, std::uint64_t& value) {
  value = 0;
  for (std::size_t i = 0; i < rest.size() && i < 10; ++i) {
    const auto byte = static_cast<unsigned char>(rest[i]);
    value |= std::uint64_t{byte & 0x7FU} << (7 * i);
    if (byte < 0x80) {
      rest.remove_prefix(i + 1);
      return true;
    }
  }
  return false;
}
// `type` is that of a number.
[[nodiscard]] bool take_number(std::string_view& rest, WireType type, std::uint64_t& bits);
// Null, or a sentence that says what is wrong. Groups may nest `depth_left` deep.
[[nodiscard]] const char* take_field(std::string_view& rest, WireField& field,
                                     std::size_t depth_left);

void put_number(std::string& out, WireType type, std::uint64_t bits);
void put_tag(std::string& out, int number, WireType type);
void put_field(std::string& out, const WireField& field);

}  // namespace moldau::serde::protobuf
