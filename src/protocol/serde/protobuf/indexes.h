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

// A place is an empty message that holds the index of an entry or a group, and has its name with
// this end. Only texts have places.
inline constexpr std::string_view kPlaceSuffix = "_Place";
// Ends a text whose order is not that of its file.
inline constexpr std::string_view kMovedComment =
    "// The maps are moved last, as Java counts with normalize.schemas=true.\n";

// What a source says about the way in which its sender counts.
struct Origin {
  bool is_text = false;
  bool has_places = false;
  bool is_moved = false;          // it has kMovedComment
  bool has_late_map = false;      // a `map<>` or a group stands behind a declared message
  bool unclear = false;           // a `map<>` or a group stands before a declared message
  std::vector<int> by_text = {};  // as MessageIndexes::all(), counted as Java counts this source
};

// Moves entries and groups into their places.
[[nodiscard]] Result<Origin> fill_places(pb::FileDescriptorProto& file, bool is_text);

[[nodiscard]] std::string indexes_of(const pb::Descriptor& type);

class MessageIndexes {
 public:
  MessageIndexes() = default;
  explicit MessageIndexes(const pb::FileDescriptor& file);

  // Each is null where the indexes name no message.
  struct Named {
    const pb::Descriptor* by_descriptor = nullptr;
    const pb::Descriptor* by_text = nullptr;
  };
  // Takes the indexes off the front.
  [[nodiscard]] Named take(std::string_view& payload) const;

  // The first message for which the two ways differ, or null.
  [[nodiscard]] const pb::Descriptor* first_shifted() const { return first_shifted_; }
  // The index of each declared message in its parent, in the order of the text.
  [[nodiscard]] const std::vector<int>& all() const { return all_; }
  // The index of each group, by its full name.
  [[nodiscard]] const std::map<std::string_view, int>& groups() const { return groups_; }
  // Whether the two ways differ for a message that no field of the file has as its type.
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
