// A Protobuf record names its message type by indexes into the schema, and clients count them in
// two ways. A descriptor counts the entry type of a map, and a group, among the nested messages.
// Confluent's Java client counts only the messages that the schema's text declares. These functions
// let a schema registry give each schema id one numbering. They take schemas of any format. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "serde/schema.h"

namespace moldau::serde {

// Returns an error if the stored schema has a message whose index depends on which client wrote the
// record.
[[nodiscard]] std::optional<Error> unclear_numbering(const Schema& stored);
// For a payload that fits the schema, returns an error that names the other message that its writer
// or reader may take it for, if there is one.
[[nodiscard]] std::optional<Error> unclear_message(const Schema& stored, base::Bytes payload);
// Whether a message that clients count differently is not the type of any field, and so exists to
// be the type of records.
[[nodiscard]] bool has_shifted_record_type(const Schema& schema);

struct Sent {
  const Schema* schema = nullptr;
  // Whether the client itself asks for normalization. Java then counts no map entries, whatever its
  // text declares.
  bool normalizes = false;
  // Whether the client is like Go's, which prints all fields before the nested messages, but counts
  // as protoc counted the original file.
  bool prints_fields_first = false;
};

// Returns the text to store under a new schema id. It is like Schema::text(), with a numbering that
// is unambiguous if the request shows how its writers count.
[[nodiscard]] std::string text_for_new_id(Sent sent, TextForm form);
// Whether text_for_new_id() numbers some message differently than protoc numbers the schema that
// was sent.
[[nodiscard]] bool moves_maps_last(Sent sent);
// Returns the schema's text as releases before 0.10.0 stored it.
[[nodiscard]] std::string text_of_old_id(const Schema& sent, TextForm form);

enum class NumberingFit : std::uint8_t {
  kNone,
  kReader,  // the sent text is how Java prints the stored one, with fields before messages
  // In the next two, the sent text hides where its maps stand, and the stored text shows it.
  kMapsLast,  // the stored schema may be a second version, for Java alone
  kMapsBetween,
  kWriter,
};

// Says how well the numbering of a stored schema suits the client that sent `sent`. The two must be
// the same schema apart from their numbering: their texts in TextForm::kIdentity must be equal.
[[nodiscard]] NumberingFit numbering_fit(Sent sent, const Schema& stored);

// A stored Protobuf text that declares map entry types is served as text_with_places(), since
// protoc and Go reject such declarations. Any other text is served as respelled(). Neither parses
// the schema, so an event loop may call them.
[[nodiscard]] bool declares_entries(std::string_view stored);
[[nodiscard]] std::string text_with_places(std::string_view stored);
// Returns the text with its strings in UTF-8 and no plus sign in a number, as Java's parser needs.
[[nodiscard]] std::string respelled(std::string_view text);
// Whether the client sent the schema as text, and may number its messages differently unless it
// gets the served text back.
[[nodiscard]] bool may_count_by_text(const Schema& sent);

}  // namespace moldau::serde
