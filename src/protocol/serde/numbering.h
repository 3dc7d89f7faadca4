// A Protobuf record names its message type by indexes into the schema, and clients count them in
// two ways. A descriptor counts the entry type of a map, and a group, among the nested messages.
// Confluent's Java client counts only the messages that the schema's text declares. These functions
// let a schema registry give each schema id one "numbering": one index for each nested message.
// They take schemas of any format. Pure.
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
// Whether the schema has a nested message whose index differs between clients and that is not the
// type of any field. Such a message can only exist to be the type of whole records.
[[nodiscard]] bool has_shifted_record_type(const Schema& schema);

struct Sent {
  const Schema* schema = nullptr;
  // Whether the client itself asks for normalization. The Java client then leaves the entry types
  // of maps out of its message indexes, whatever its schema text declares.
  bool normalizes = false;
  // Whether the client is like Go's, whose schema text has all fields before the nested messages,
  // but whose message indexes are those that protoc gave the original file.
  bool prints_fields_first = false;
};

// Returns the text to store under a new schema id. It is like Schema::text(), but is laid out so
// that all clients give each nested Protobuf message the same index, provided that `sent` shows
// which indexes the sending client writes into its records.
[[nodiscard]] std::string text_for_new_id(Sent sent, TextForm form);
// Whether text_for_new_id() moves the maps behind the nested messages, so that some message gets
// another index than protoc gives it in the schema that was sent.
[[nodiscard]] bool moves_maps_last(Sent sent);
// Returns the schema's text as releases before 0.10.0 stored it.
[[nodiscard]] std::string text_of_old_id(const Schema& sent, TextForm form);

enum class NumberingFit : std::uint8_t {
  kNone,
  kReader,  // the sent text is how Java prints the stored one, with fields before messages
  // In the next two, the sent text does not show where the maps stood among the nested messages,
  // and the stored text does. With kMapsLast no map or group precedes a nested message in the
  // stored schema, and with kMapsBetween one does.
  kMapsLast,  // the stored schema may be a second version, for Java alone
  kMapsBetween,
  kWriter,  // the stored schema has the message indexes that the client writes
};

// Says how well the message indexes of a stored schema suit the client that sent `sent`. The two
// must be the same schema apart from those indexes: their texts in TextForm::kIdentity must be
// equal.
[[nodiscard]] NumberingFit numbering_fit(Sent sent, const Schema& stored);

// declares_entries() says whether a stored Protobuf text declares the entry types of its maps.
// protoc and Go reject such declarations, so the registry serves that text as text_with_places(),
// in which empty messages reserve those indexes (protobuf/indexes.h). Any other text is served as
// respelled(). None of these parses the schema, so an event loop may call them.
[[nodiscard]] bool declares_entries(std::string_view stored);
[[nodiscard]] std::string text_with_places(std::string_view stored);
// Returns the text with its strings in UTF-8 and no plus sign in a number, as Java's parser needs.
[[nodiscard]] std::string respelled(std::string_view text);
// Whether the client sent the schema as text with a map or a group before a nested message. It may
// then write other message indexes than the registry's, unless it gets back the text that the
// registry serves.
[[nodiscard]] bool may_count_by_text(const Schema& sent);

}  // namespace moldau::serde
