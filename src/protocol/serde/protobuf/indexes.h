// The indexes that name a record's message, and the two ways to count them (serde/numbering.h).
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "serde/schema.h"

namespace moldau::serde::protobuf {

namespace pb = google::protobuf;

// A "place" is an empty message that reserves the index of a map entry or a group. Its name is that
// of the entry or group plus this suffix. Only schema texts have places, not descriptors.
inline constexpr std::string_view kPlaceSuffix = "_Place";
// The comment at the end of a schema text whose order differs from that of the original file.
inline constexpr std::string_view kMovedComment =
    "// The maps are moved last, as Java counts with normalize.schemas=true.\n";

// What a schema, as it was sent, reveals about how its sender counts messages.
struct Origin {
  bool is_text = false;       // the schema was sent as text, not as a descriptor
  bool has_places = false;    // it has a message that reserves an index (kPlaceSuffix)
  bool is_moved = false;      // it has kMovedComment
  bool has_late_map = false;  // a `map<>` or a group stands behind a declared message
  bool unclear = false;       // a `map<>` or a group stands before a declared message
  // Like MessageIndexes::all(), but counted as Java counts this schema.
  std::vector<int> by_text = {};
};

// Reorders the file's nested messages so that map entries and groups take the indexes that empty
// messages with kPlaceSuffix reserve for them. `is_text` says that the schema was sent as text, not
// as a descriptor.
[[nodiscard]] Result<Origin> fill_places(pb::FileDescriptorProto& file, bool is_text);

[[nodiscard]] std::string indexes_of(const pb::Descriptor& type);

class MessageIndexes {
 public:
  MessageIndexes() = default;
  explicit MessageIndexes(const pb::FileDescriptor& file);

  // The message type that a record's indexes name, or null if they name none. `by_descriptor`
  // counts map entries and groups among the nested messages, and `by_text` does not.
  struct Named {
    const pb::Descriptor* by_descriptor = nullptr;
    const pb::Descriptor* by_text = nullptr;
  };
  // Removes the message indexes from the front of the payload, and returns what they name.
  [[nodiscard]] Named take(std::string_view& payload) const;

  // Returns the first message whose index depends on whether map entries and groups are counted, or
  // null.
  [[nodiscard]] const pb::Descriptor* first_shifted() const { return first_shifted_; }
  // The index of each declared message in its parent, in the order of the text.
  [[nodiscard]] const std::vector<int>& all() const { return all_; }
  // The index of each group, by its full name.
  [[nodiscard]] const std::map<std::string_view, int>& groups() const { return groups_; }
  // Whether counting map entries and groups changes the indexes of a message that no field of the
  // file has as its type.
  [[nodiscard]] bool shifts_a_record_type() const { return shifts_a_record_type_; }

 private:
  struct Survey {
    std::set<const pb::Descriptor*> shifted;
    std::set<const pb::Descriptor*> of_fields;
  };

  void note(const pb::Descriptor& type, Survey& survey);

  const pb::FileDescriptor* file_ = nullptr;
  std::map<const pb::Descriptor*, std::vector<const pb::Descriptor*>> declared_;
  std::vector<int> all_;
  std::map<std::string_view, int> groups_;
  bool shifts_a_record_type_ = false;
  const pb::Descriptor* first_shifted_ = nullptr;
};

}  // namespace moldau::serde::protobuf
