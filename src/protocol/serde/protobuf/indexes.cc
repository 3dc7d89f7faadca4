#include "serde/protobuf/indexes.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/result.h"
#include "base/varint.h"
#include "serde/internal/errors.h"
#include "serde/protobuf/encoding.h"

namespace moldau::serde::protobuf {
namespace {

// The names of the nested messages that a parser has made for maps and groups.
std::set<std::string> made_by_fields(const pb::DescriptorProto& message) {
  std::set<std::string> names;
  for (const pb::DescriptorProto& nested : message.nested_type()) {
    if (nested.options().map_entry()) names.insert(nested.name());
  }
  for (const auto* fields : {&message.field(), &message.extension()}) {
    for (const pb::FieldDescriptorProto& field : *fields) {
      if (field.type() != pb::FieldDescriptorProto::TYPE_GROUP) continue;
      names.insert(field.type_name().substr(field.type_name().rfind('.') + 1));
    }
  }
  return names;
}

bool is_declared_entry(const pb::DescriptorProto& message) {
  return std::ranges::any_of(message.options().uninterpreted_option(), [](const auto& option) {
    return option.name_size() == 1 && option.name(0).name_part() == "map_entry";
  });
}

// From the index of each place to that of the message which belongs there.
std::map<int, int> places_in(const pb::DescriptorProto& message,
                             const std::set<std::string>& made) {
  std::map<std::string, int> owners;
  for (int i = 0; i < message.nested_type_size(); ++i) {
    const pb::DescriptorProto& nested = message.nested_type(i);
    if (made.contains(nested.name()) || is_declared_entry(nested)) {
      owners.emplace(nested.name() + std::string(kPlaceSuffix), i);
    }
  }
  std::map<int, int> places;
  for (int i = 0; i < message.nested_type_size(); ++i) {
    const pb::DescriptorProto& nested = message.nested_type(i);
    if (nested.field_size() + nested.nested_type_size() + nested.enum_type_size() > 0) continue;
    if (const auto owner = owners.extract(nested.name())) places.emplace(i, owner.mapped());
  }
  return places;
}

Result<void> fill_places_of(pb::DescriptorProto& message, Origin& origin) {
  const std::set<std::string> made = made_by_fields(message);
  const std::map<int, int> places = places_in(message, made);
  std::set<int> placed;
  for (const auto& [place, owner] : places) placed.insert(owner);
  std::vector<int> order;
  std::vector<int> uncounted;
  bool counted_twice = false;
  for (int i = 0; i < message.nested_type_size(); ++i) {
    const pb::DescriptorProto& nested = message.nested_type(i);
    const bool is_made = made.contains(nested.name());
    const bool of_field = is_made || is_declared_entry(nested);
    if (!of_field && !places.contains(i)) origin.by_text.push_back(static_cast<int>(order.size()));
    TRY(fill_places_of(*message.mutable_nested_type(i), origin));
    if (placed.contains(i)) {
      counted_twice = counted_twice || !is_made || !origin.is_text;
    } else if (is_made && origin.is_text) {
      uncounted.push_back(i);
      origin.has_late_map |= !order.empty();
    } else {
      order.push_back(places.contains(i) ? places.at(i) : i);
      if (of_field) continue;
      if (places.empty() && !uncounted.empty()) origin.unclear = true;
      if (!counted_twice) continue;
      return errors::refuse(
          "The message {} has a map or a group before a nested message, and also a message whose "
          "name ends in {} to hold its index. Remove the latter.",
          errors::cited(message.name()), kPlaceSuffix);
    }
  }
  if (places.empty()) return {};
  origin.has_places = true;
  order.insert(order.end(), uncounted.begin(), uncounted.end());
  pb::RepeatedPtrField<pb::DescriptorProto> ordered;
  for (const int index : order) ordered.Add()->Swap(message.mutable_nested_type(index));
  message.mutable_nested_type()->Swap(&ordered);
  return {};
}

}  // namespace

Result<Origin> fill_places(pb::FileDescriptorProto& file, bool is_text) {
  Origin origin{.is_text = is_text};
  for (auto& message : *file.mutable_message_type()) TRY(fill_places_of(message, origin));
  return origin;
}

std::string indexes_of(const pb::Descriptor& type) {
  std::vector<std::int32_t> indexes;
  for (const pb::Descriptor* at = &type; at != nullptr; at = at->containing_type()) {
    indexes.insert(indexes.begin(), at->index());
  }
  if (indexes == std::vector{0}) indexes.clear();
  indexes.insert(indexes.begin(), static_cast<std::int32_t>(indexes.size()));
  std::string bytes;
  for (const std::int32_t one : indexes) put_number(bytes, WireType::kVarint, base::zigzag(one));
  return bytes;
}

MessageIndexes::MessageIndexes(const pb::FileDescriptor& file) : file_(&file) {
  Survey survey;
  for (int i = 0; i < file.message_type_count(); ++i) note(*file.message_type(i), survey);
  shifts_a_record_type_ = !std::ranges::includes(survey.of_fields, survey.shifted);
}

void MessageIndexes::note(const pb::Descriptor& type, Survey& survey) {
  std::set<const pb::Descriptor*> groups;
  for (int i = 0; i < type.field_count() + type.extension_count(); ++i) {
    const pb::FieldDescriptor* field =
        i < type.field_count() ? type.field(i) : type.extension(i - type.field_count());
    if (field->type() == pb::FieldDescriptor::TYPE_GROUP) groups.insert(field->message_type());
    survey.of_fields.insert(
        (field->is_map() ? field->message_type()->field(1) : field)->message_type());
  }
  for (int i = 0; i < type.nested_type_count(); ++i) {
    const pb::Descriptor* nested = type.nested_type(i);
    if (groups.contains(nested)) groups_.emplace(nested->full_name(), i);
    if (nested->options().map_entry() || groups.contains(nested)) continue;
    std::vector<const pb::Descriptor*>& declared = declared_[&type];
    if (first_shifted_ == nullptr && std::ssize(declared) != i) first_shifted_ = nested;
    if (std::ssize(declared) != i || survey.shifted.contains(&type)) survey.shifted.insert(nested);
    declared.push_back(nested);
    all_.push_back(i);
    note(*nested, survey);
  }
}

// A count and as many indexes, each in zigzag. A count of 0 stands for the first message.
MessageIndexes::Named MessageIndexes::take(std::string_view& payload) const {
  const auto take_one = [&payload](int& number) {
    std::uint64_t bits = 0;
    if (!take_varint(payload, bits) || bits % 2 != 0 || bits > INT32_MAX) return false;
    number = static_cast<int>(bits / 2);
    return true;
  };
  int count = 0;
  int index = 0;
  if (!take_one(count) || (count > 0 && !take_one(index))) return {};
  if (index >= file_->message_type_count()) return {};
  const pb::Descriptor* counted = file_->message_type(index);
  const pb::Descriptor* declared = counted;
  for (int i = 1; i < count; ++i) {
    if (!take_one(index)) return {};
    const bool exists = counted != nullptr && index < counted->nested_type_count();
    counted = exists ? counted->nested_type(index) : nullptr;
    if (counted != nullptr && counted->options().map_entry()) counted = nullptr;
    const auto inner = declared_.find(declared);
    const bool is_declared = inner != declared_.end() && index < std::ssize(inner->second);
    declared = is_declared ? inner->second[static_cast<std::size_t>(index)] : nullptr;
  }
  return {.by_descriptor = counted, .by_text = declared};
}

}  // namespace moldau::serde::protobuf
