// A Protobuf record names its message by indexes. A descriptor counts the entry of a map, and a
// group, among the nested messages; Java counts only those that a text declares. These functions
// let a registry give each id one numbering. They take schemas of any format. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "serde/schema.h"

namespace moldau::serde {

// Of a stored schema: a message whose index depends on who wrote the record.
[[nodiscard]] std::optional<Error> unclear_numbering(const Schema& stored);
// Of a payload that fits: the other message that its writer or reader may take it for.
[[nodiscard]] std::optional<Error> unclear_message(const Schema& stored, base::Bytes payload);
// Whether a message that clients count differently is no field's type, and so is there for records.
[[nodiscard]] bool has_shifted_record_type(const Schema& schema);

struct Sent {
  const Schema* schema = nullptr;
  // The client itself asks for it. Java then counts no entries, whatever its text declares.
  bool normalizes = false;
  // Go prints all fields before the nested messages, and counts as protoc has counted its file.
  bool prints_fields_first = false;
};

// As Schema::text(), with a numbering that is clear if the request tells how its writers count.
[[nodiscard]] std::string text_for_new_id(Sent sent, TextForm form);
// Whether that text numbers a message otherwise than protoc numbers the one that was sent.
[[nodiscard]] bool moves_maps_last(Sent sent);
// As releases before 0.10.0 stored it.
[[nodiscard]] std::string text_of_old_id(const Schema& sent, TextForm form);

enum class NumberingFit : std::uint8_t {
  kNone,
  kReader,  // Java prints the stored text so, with its fields before its messages
  // The sender's text hides where its maps stand, and the stored one tells.
  kMapsLast,  // which may be a second version, for Java alone
  kMapsBetween,
  kWriter,
};

// Both have one identity.
[[nodiscard]] NumberingFit numbering_fit(Sent sent, const Schema& stored);

// A stored Protobuf text that declares entries is served as text_with_places(), since protoc and
// Go refuse those. Any other is served as respelled(). Neither parses, so a loop may call them.
[[nodiscard]] bool declares_entries(std::string_view stored);
[[nodiscard]] std::string text_with_places(std::string_view stored);
// With strings in UTF-8, and no plus sign in a number, as Java's parser needs them.
[[nodiscard]] std::string respelled(std::string_view text);
// Whether the client sent text, and may count otherwise unless it gets the served one back.
[[nodiscard]] bool may_count_by_text(const Schema& sent);

}  // namespace moldau::serde
