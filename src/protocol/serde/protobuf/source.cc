#include "serde/protobuf/source.h"

#include <algorithm>
#include <google/protobuf/compiler/parser.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/result.h"
#include "base/text.h"
#include "base/text_file.h"
#include "serde/internal/errors.h"
#include "serde/protobuf/spelling.h"

namespace moldau::serde::protobuf {
namespace {

using errors::refuse;

constexpr std::size_t kLibraryErrorBytesMax = 500;
constexpr const char* kMetaFile = "confluent/meta.proto";

class FirstSyntaxError final : public pb::io::ErrorCollector {
 public:
  void AddError(int line, pb::io::ColumnNumber column, const std::string& message) override {
    if (!text.empty()) return;
    text = fmt::format("line {}, column {}: {}", line + 1, column + 1, printable(message));
  }
  std::string text;
};

std::unexpected<Error> refuse_editions() {
  return refuse(
      "The schema uses Protobuf editions, which this registry does not read. Write it with "
      "syntax = \"proto3\" or \"proto2\".");
}

// The parser recurses for each brace, and the reader of options for each angle bracket too.
Result<void> check_tokens(std::string_view text) {
  pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
  FirstSyntaxError error;
  pb::io::Tokenizer tokens(&stream, &error);
  std::size_t braces = 0;
  std::size_t angles = 0;
  std::size_t dots = 0;  // in one name
  for (bool first = true; tokens.Next() && error.text.empty(); first = false) {
    const pb::io::Tokenizer::Token& token = tokens.current();
    if (first && token.text == "edition") return refuse_editions();
    if (token.type != pb::io::Tokenizer::TYPE_SYMBOL) continue;
    const char symbol = token.text.front();
    if (symbol == '{') ++braces;
    if (symbol == '}' && braces > 0) --braces;
    if (symbol == '<') ++angles;
    if (symbol == '>' && angles > 0) --angles;
    if (symbol == '.') ++dots;
    if (symbol != '.' && symbol != '(' && symbol != ')') dots = 0;
    if (std::max({braces, angles, dots}) > kDepthMax) {
      return refuse("The schema nests deeper than {} levels in line {}.", kDepthMax,
                    token.line + 1);
    }
  }
  if (!error.text.empty()) return refuse("The schema is not Protobuf at {}", error.text);
  return {};
}

Result<pb::FileDescriptorProto> read_text(std::string_view text) {
  TRY(check_tokens(text));
  pb::io::ArrayInputStream stream(text.data(), static_cast<int>(text.size()));
  FirstSyntaxError error;
  pb::io::Tokenizer tokens(&stream, &error);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(&error);
  pb::FileDescriptorProto file;
  if (!parser.Parse(&tokens, &file)) return refuse("The schema is not Protobuf at {}", error.text);
  return file;
}

// Nothing for text: each statement has a character that base64 lacks.
std::optional<std::string> descriptor_bytes(std::string_view source) {
  if (source.find_first_of(";{") != std::string_view::npos) return std::nullopt;
  std::string digits(source);
  std::erase_if(digits, [](char c) { return c == '\n' || c == '\r'; });
  return base::from_base64(digits);
}

std::string default_json_name(std::string_view field) {
  std::string name;
  bool capital = false;
  for (const char c : field) {
    if (c != '_') name += capital ? base::upper(c) : c;
    capital = c == '_';
  }
  return name;
}

// Goes through all elements of a file.
class FileLimits {
 public:
  Result<void> check(pb::FileDescriptorProto& file) {
    const std::size_t scope = TRY(name_bytes(0, file.package()));
    TRY(check_options(file));
    for (auto& message : *file.mutable_message_type()) TRY(check_message(message, scope));
    for (auto& type : *file.mutable_enum_type()) TRY(check_enum(type, scope));
    TRY(check_fields(*file.mutable_extension(), scope));
    for (auto& service : *file.mutable_service()) {
      const std::size_t inner = TRY(check_element(service, scope));
      for (auto& method : *service.mutable_method()) TRY(check_element(method, inner));
    }
    // Confluent's registry takes these options without their import, and has stored such schemas.
    if (has_meta_options_ && file.package() != "confluent" &&
        std::ranges::count(file.dependency(), kMetaFile) == 0) {
      file.add_dependency(kMetaFile);
    }
    return {};
  }

 private:
  // The end is past the last number.
  using Ranges = std::vector<std::pair<std::int64_t, std::int64_t>>;

  static Result<std::size_t> name_bytes(std::size_t scope, const std::string& name) {
    if (scope + name.size() <= kFullNameBytesMax) return scope + name.size() + 1;
    return refuse("The full name of {} has more than {} bytes.", errors::cited(name),
                  kFullNameBytesMax);
  }

  template <class Element>
  Result<void> check_options(Element& element) {
    if (!element.has_options()) return {};
    if (std::cmp_greater(element.options().uninterpreted_option_size(), kOptionsMax)) {
      return refuse("An element of the schema has more than {} options.", kOptionsMax);
    }
    for (auto& option : *element.mutable_options()->mutable_uninterpreted_option()) {
      const std::string name = option.name().empty() ? "" : option.name(0).name_part();
      if (!is_meta_option(name)) continue;
      has_meta_options_ = true;
      // Else a package such as io.confluent.examples would hide it.
      option.mutable_name(0)->set_name_part("." + name);
    }
    return {};
  }

  template <class Element>
  Result<std::size_t> check_element(Element& element, std::size_t scope) {
    TRY(check_options(element));
    return name_bytes(scope, element.name());
  }

  Result<void> check_fields(pb::RepeatedPtrField<pb::FieldDescriptorProto>& fields,
                            std::size_t scope) {
    for (pb::FieldDescriptorProto& field : fields) {
      TRY(check_element(field, scope));
      // Some compilers write it for each field, and others only where the text has it.
      if (field.json_name() == default_json_name(field.name())) field.clear_json_name();
    }
    return {};
  }

  // libprotobuf would write an error for each pair of ranges that overlap.
  Result<void> check_ranges(Ranges ranges, const std::string& owner) {
    ranges_ += ranges.size();
    if (ranges_ > kRangesMax) {
      return refuse("The schema has more than {} ranges of reserved numbers and extensions.",
                    kRangesMax);
    }
    std::ranges::sort(ranges);
    for (std::size_t i = 1; i < ranges.size(); ++i) {
      if (ranges[i].first >= ranges[i - 1].second) continue;
      return refuse("Two ranges of {} overlap at the number {}.", errors::cited(owner),
                    ranges[i].first);
    }
    return {};
  }

  Result<void> check_enum(pb::EnumDescriptorProto& type, std::size_t scope) {
    TRY(check_element(type, scope));
    for (auto& value : *type.mutable_value()) TRY(check_element(value, scope));
    Ranges ranges;
    for (const auto& range : type.reserved_range()) {
      ranges.emplace_back(range.start(), std::int64_t{range.end()} + 1);
    }
    return check_ranges(std::move(ranges), type.name());
  }

  Result<void> check_message(pb::DescriptorProto& message, std::size_t outer) {
    const std::size_t scope = TRY(check_element(message, outer));
    TRY(check_fields(*message.mutable_field(), scope));
    TRY(check_fields(*message.mutable_extension(), scope));
    for (auto& oneof : *message.mutable_oneof_decl()) TRY(check_element(oneof, scope));
    for (auto& type : *message.mutable_enum_type()) TRY(check_enum(type, scope));
    for (auto& nested : *message.mutable_nested_type()) TRY(check_message(nested, scope));
    Ranges ranges;
    for (const auto& range : message.reserved_range()) {
      ranges.emplace_back(range.start(), range.end());
    }
    for (auto& range : *message.mutable_extension_range()) {
      ranges.emplace_back(range.start(), range.end());
      range.clear_options();
    }
    return check_ranges(std::move(ranges), message.name());
  }

  std::size_t ranges_ = 0;
  bool has_meta_options_ = false;
};

// Only a parser writes these, and nothing has limited their depth.
bool has_uninterpreted_options(const pb::Message& message) {
  const pb::Reflection& reflection = *message.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(message, &fields);
  return std::ranges::any_of(fields, [&](const pb::FieldDescriptor* field) {
    if (field->message_type() == nullptr) return false;
    if (field->message_type() == pb::UninterpretedOption::descriptor()) return true;
    if (!field->is_repeated()) {
      return has_uninterpreted_options(reflection.GetMessage(message, field));
    }
    for (int i = 0; i < reflection.FieldSize(message, field); ++i) {
      if (has_uninterpreted_options(reflection.GetRepeatedMessage(message, field, i))) return true;
    }
    return false;
  });
}

Result<pb::FileDescriptorProto> read_descriptor(const std::string& bytes) {
  pb::FileDescriptorProto file;
  if (!file.ParseFromString(bytes) || has_uninterpreted_options(file) ||
      (!file.has_name() && file.message_type().empty() && file.enum_type().empty())) {
    return refuse(
        "The schema is neither the text of a .proto file nor a compiled FileDescriptorProto in "
        "base64.");
  }
  if (file.syntax() == "editions") return refuse_editions();
  return file;
}

}  // namespace

bool is_meta_option(std::string_view name) {
  return name.starts_with("confluent.") && name.ends_with("_meta");
}

std::string printable(std::string_view message) {
  std::string text(message.substr(0, kLibraryErrorBytesMax));
  for (char& c : text) {
    if (c < ' ' || c > '~') c = c == '\n' ? ' ' : '?';
  }
  return message.size() > text.size() ? text + "..." : text;
}

Result<SourceFile> read_source(std::string_view source) {
  const base::ByteOrderMark mark = base::byte_order_mark(source);
  if (mark.encoding == base::TextEncoding::kUtf8) source.remove_prefix(mark.bytes);
  if (source.find_first_not_of(" \t\r\n") == std::string_view::npos) {
    return refuse("The schema is empty.");
  }
  const std::optional<std::string> bytes = descriptor_bytes(source);
  pb::FileDescriptorProto file =
      TRY(bytes ? read_descriptor(*bytes) : read_text(with_line_feeds(source)));
  file.clear_name();
  file.clear_source_code_info();
  TRY(FileLimits().check(file));
  const Origin origin = TRY(fill_places(file, !bytes));
  return SourceFile{.file = std::move(file), .origin = origin};
}

}  // namespace moldau::serde::protobuf
