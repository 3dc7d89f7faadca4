#include <google/protobuf/descriptor.pb.h>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "base/base64.h"
#include "serde/numbering.h"
#include "serde/protobuf/source.h"
#include "serde/schema.h"

namespace moldau::serde::protobuf {
namespace {

using namespace std::string_literals;

std::string proto3(std::string_view body) { return "syntax = 'proto3'; " + std::string(body); }

SchemaPtr proto(const std::string& text, const std::vector<Reference>& references = {}) {
  auto schema = parse(Format::kProtobuf, text, references);
  EXPECT_TRUE(schema) << schema.error().text();
  return schema ? *schema : *parse(Format::kProtobuf, "message Failed {}");
}

std::string refusal(const std::string& text, const std::vector<Reference>& references = {}) {
  const auto schema = parse(Format::kProtobuf, text, references);
  return schema ? "accepted" : schema.error().text();
}

std::string canonical(const std::string& text) { return proto(text)->text(TextForm::kCanonical); }

std::string for_new_id(const std::string& text) {
  return text_for_new_id({proto(text).get()}, TextForm::kCanonical);
}

std::string decoded(const Schema& schema, const std::string& payload) {
  std::string out;
  const auto done = schema.to_json(base::as_bytes(payload), out);
  return done ? out : done.error().text() + out;
}

std::string encoded(const Schema& schema, std::string_view json, std::string_view type = {}) {
  const auto payload = schema.from_json(json, type);
  return payload ? *payload : payload.error().text();
}

std::string repeated(std::string_view text, std::size_t times) {
  std::string all;
  while (times-- > 0) all += text;
  return all;
}

TEST(Protobuf, RefusesAnInputWithMillisecondsForSeconds) {
  const SchemaPtr schema = proto(R"(syntax = "proto3"; import "google/protobuf/timestamp.proto";
      message M { google.protobuf.Timestamp at = 1; })");
  EXPECT_TRUE(schema->from_input(R"({"at":{"seconds":1769860800}})", {}));
  EXPECT_TRUE(schema->from_input(R"({"at":"1970-01-21T11:37:40Z"})", {}));
  EXPECT_FALSE(schema->from_input(R"({"at":{"seconds":1769860800000}})", {}));
  EXPECT_TRUE(schema->from_json(R"({"at":{"seconds":1769860800000}})", {}));
}

constexpr std::string_view kBet = R"(syntax = "proto3";
package bets.v1;

import "google/protobuf/timestamp.proto";
import "confluent/meta.proto";

option java_package = "com.example";

message Bet {
  reserved 20 to 29, 40;
  reserved "old";
  int64 bet_id = 1 [(confluent.field_meta) = { doc: "its \"id\"" tags: "PII" }];
  optional string note = 2 [json_name = "remark"];
  map<string, Bet.Leg> by_name = 3;

  message Leg {
    double odds = 1;
    string event = 2;
  }

  map<int32, bool> flags = 4;
  repeated Bet.Leg legs = 5;
  google.protobuf.Timestamp placed = 8;
  State state = 9;
  repeated sint32 deltas = 10;
  oneof pay {
    string card = 6;
    uint64 wallet = 7;
  }
}

enum State {
  OPEN = 0;
  WON = 1;
}
)";

TEST(ProtobufText, IsStoredAsItReads) { EXPECT_EQ(canonical(std::string(kBet)), kBet); }

TEST(ProtobufText, AndTheDescriptorAreOneSchemaWhateverItsCompilerAdds) {
  pb::FileDescriptorProto file;
  const std::string serialized = proto(std::string(kBet))->text(TextForm::kSerialized);
  ASSERT_TRUE(file.ParseFromString(base::from_base64(serialized).value_or("")));
  EXPECT_EQ(file.message_type(0).field(0).json_name(), "betId");
  file.set_name("some/folder/bet.proto");
  file.mutable_source_code_info()->add_location()->set_leading_comments("a comment");
  EXPECT_EQ(canonical(base::to_base64(file.SerializeAsString())), for_new_id(std::string(kBet)));
}

TEST(ProtobufText, HasOneSpelling) {
  const std::string text = canonical(proto3("package p; message A { map<string, A> m = 1; }"));
  EXPECT_EQ(canonical("\xef\xbb\xbf// hi\r\nsyntax=\"proto3\";package p;message A{\r\n"
                      "map<string,.p.A>m=0x1[json_name='m'];}"),
            text);
  // As Confluent's registry stores a descriptor.
  EXPECT_EQ(canonical(proto3("package p; message A { repeated .p.A.MEntry m = 1; message MEntry {"
                             "option map_entry = true; string key = 1; .p.A value = 2; } }")),
            text);
}

TEST(ProtobufText, IsTheSameWhereOtherRegistriesMoveOneofsAndPublicImports) {
  const std::string open = "import public 'google/type/money.proto';";
  const std::string plain = "import 'google/type/date.proto';";
  EXPECT_EQ(canonical(proto3(open + plain + "message A { oneof o { bool a = 1; } bool b = 2; }")),
            canonical(proto3(plain + open + "message A { bool b = 2; oneof o { bool a = 1; } }")));
  const SchemaPtr grouped = proto(
      canonical("message A { oneof o { group G = 1 {} } message B {} optional group H = 2 {} }"));
  EXPECT_EQ(grouped->record_name(base::as_bytes("\x04\x00\x00"s)).value_or("none"), "A.G");
}

TEST(ProtobufText, KeepsNewerOptionsAndThoseOfConfluentWithoutTheirImport) {
  const SchemaPtr schema = proto(
      proto3("message A { int32 a = 1 [(confluent.field_meta) = { params: [{key: 'z', value: '1'}, "
             "{key: 'y', value: '2'}] }, debug_redact = true]; }"));
  const std::string text = schema->text(TextForm::kCanonical);
  EXPECT_TRUE(
      text.contains(R"([debug_redact = true, (confluent.field_meta) = { params { key: "y")"))
      << text;
  EXPECT_EQ(canonical(schema->text(TextForm::kSerialized)), text);
}

TEST(ProtobufText, FindsConfluentsOptionsFromAPackageOfThatName) {
  const std::string text = canonical(proto3(
      "package io.confluent.x; message A { bool a = 1 [(confluent.field_meta).doc = 'd']; }"));
  EXPECT_TRUE(text.contains(R"([(confluent.field_meta) = { doc: "d" })")) << text;
  EXPECT_EQ(canonical(text), text);
}

TEST(ProtobufText, KeepsTheMeaningOfShadowedNames) {
  const std::string text = canonical(
      proto3("package p; message A { message B {} .p.B outer = 1; B inner = 2; .p.string s = 3; }"
             "message B {} message string {}"));
  EXPECT_TRUE(text.contains(" .p.B outer") && text.contains(" A.B inner") &&
              text.contains(" .p.string s"))
      << text;
}

TEST(ProtobufText, NormalizedSortsFieldsAndKeepsTheIndexesOfMessages) {
  const SchemaPtr schema = proto(
      proto3("message A { map<string, string> z = 9; message B {} map<string, string> y = 1; }"));
  const std::string normalized = schema->text(TextForm::kNormalized);
  EXPECT_LT(normalized.find(" y = 1"), normalized.find(" z = 9"));
  for (const SchemaPtr& one : {schema, proto(normalized)}) {
    EXPECT_EQ(one->record_name(base::as_bytes("\x04\x00\x02"s)).value_or("none"), "A.B");
  }
}

TEST(ProtobufText, OfProto2KeepsGroupsDefaultsExtensionsAndServices) {
  const std::string text = canonical(R"(
      message A {
        required bytes b = 1 [default = "\001\377"]; optional float f = 2 [default = -inf];
        repeated group Item = 3 { optional sint32 n = 4 [default = -2]; }
        extensions 100 to max; }
      extend A { optional string tag = 100; }
      service S { rpc Call(stream A) returns (A) { option deprecated = true; } })");
  EXPECT_EQ(canonical(text), text);
  const SchemaPtr schema = proto(text);
  const std::string payload = encoded(*schema, R"({"b":"","item":[{}],"[tag]":"x"})");
  EXPECT_EQ(payload, "\x00\x0a\x00\x1b\x1c\xa2\x06\x01x"s);
  EXPECT_EQ(decoded(*schema, payload),
            R"({"b":"","f":"-Infinity","item":[{"n":-2,"@unset":["n"]}],)"
            R"("[tag]":"x","@unset":["f"]})");
  EXPECT_EQ(decoded(*schema, "\0"s), "b: The field is required.");
  EXPECT_TRUE(text.contains(R"("\001\377")") && text.contains("rpc Call(stream A) returns (A) {"));
}

TEST(ProtobufText, IsRefusedWithTheCauseAndNothingIsLogged) {
  pb::FileDescriptorProto edition;
  edition.set_name("a.proto");
  edition.set_syntax("editions");
  std::string ranges = "message A { reserved 1";
  for (std::size_t i = 0; i < kRangesMax; ++i) ranges += "," + std::to_string(i + 2);
  const std::vector<std::pair<std::string, std::string_view>> cases = {
      {" \n", "is empty"},
      {"// c\nedition = \"2023\"; message A {}", "editions"},
      {base::to_base64(edition.SerializeAsString()), "editions"},
      {"AAAA", "neither the text"},
      {R"({"type":"string"})", "line 1, column 1"},
      {"message A {\n optional int32 a = ; }", "line 2, column 21"},
      {"message A { optional B b = 1; }", "A.b: \"B\" is not defined"},
      {"import 'b.proto';", "imports \"b.proto\", and has no reference"},
      {"message A { optional google.type.Date d = 1; }", "not imported"},
      {repeated("message A {", 50'000), "nests deeper"},
      {"option (a) = {" + repeated("a<", 50'000) + "};", "nests deeper"},
      {"package a" + repeated(".a", 50'000) + ";", "nests deeper"},
      {"message " + repeated("A", 600) + " {}", "more than 512 bytes"},
      {"message A { reserved 1 to 5, 5; }", "overlap at the number 5"},
      {ranges + "; }", "more than 2000 ranges"},
  };
  testing::internal::CaptureStderr();
  for (const auto& [text, cause] : cases) {
    EXPECT_TRUE(refusal(text).contains(cause)) << refusal(text) << " is not: " << cause;
  }
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "");
}

TEST(ProtobufImports, ComeFromReferencesAlsoThroughOthers) {
  const SchemaPtr money = proto(proto3(
      "package m; import public 'google/type/money.proto'; message Tax { float rate = 1; }"));
  const SchemaPtr price =
      proto(proto3("import 'm.proto'; message Price { google.type.Money net = 1; m.Tax tax = 2; }"),
            {{"m.proto", money}});
  const SchemaPtr order =
      proto(proto3("import 'p.proto'; message Order { Price price = 1; }"), {{"p.proto", price}});
  const std::string json =
      R"({"price":{"net":{"currency_code":"EUR","units":3,"nanos":0},"tax":{"rate":0.19}}})";
  EXPECT_EQ(decoded(*order, encoded(*order, json)), json);
  EXPECT_TRUE(refusal(proto3("import 'm.proto';"), {{"m.proto", price}}).contains("a cycle"));
}

TEST(ProtobufImports, AKnownOneMayBeRegisteredToo) {
  const SchemaPtr own = proto(proto3("package google.protobuf; message Timestamp { bool b = 1; }"));
  EXPECT_EQ(decoded(*own, "\0"s), R"({"b":false})");
  const SchemaPtr user = proto(std::string(kBet), {{"google/protobuf/timestamp.proto", own}});
  EXPECT_EQ(user->text(TextForm::kCanonical), kBet);
}

TEST(ProtobufRecords, HaveTheirDefaultsAndTheSchemasNames) {
  const SchemaPtr schema = proto(std::string(kBet));
  EXPECT_EQ(decoded(*schema, "\0"s),
            R"({"bet_id":0,"by_name":{},"flags":{},"legs":[],"state":"OPEN","deltas":[]})");
  const std::string json =
      R"({"bet_id":-9223372036854775808,"note":"","by_name":{"a\"":{"odds":1.1,"event":"é"}},)"
      R"("flags":{"-1":false},"legs":[{"odds":"NaN","event":""}],)"
      R"("placed":"1969-12-31T23:59:59.500000Z","state":7,"deltas":[-1,0,2147483647],)"
      R"("wallet":18446744073709551615})";
  EXPECT_EQ(decoded(*schema, encoded(*schema, json)), json);
  EXPECT_EQ(encoded(*schema, R"({"state":"WON","betId":"150","remark":null,"deltas":[-1,1]})"),
            "\x00\x08\x96\x01\x48\x01\x52\x02\x01\x02"s);
  EXPECT_EQ(encoded(*schema, R"({"event":"x"})", "Bet.Leg"), "\x04\x00\x02\x12\x01x"s);
}

TEST(ProtobufRecords, AreReadAsAParserMergesThem) {
  const SchemaPtr schema =
      proto(proto3("message A { int32 n = 1; A a = 2; oneof o { bool x = 3; bool y = 4; } repeated "
                   "int32 r = 5; }"));
  // Twice n, a in two parts, both of the oneof, r in both forms, and a field that is unknown.
  EXPECT_EQ(decoded(*schema,
                    "\x00\x08\x01\x12\x02\x08\x05\x20\x01\x18\x01\x08\x02\x12\x02\x28\x07"
                    "\x28\x01\x2a\x02\x02\x03\x78\x01"s),
            R"({"n":2,"a":{"n":5,"r":[7]},"r":[1,2,3],"x":true,"@unknown":"eAE="})");
}

TEST(ProtobufRecords, ShowWellKnownTypesAsValues) {
  const SchemaPtr schema = proto(proto3(R"(
      import "google/protobuf/struct.proto"; import "google/protobuf/wrappers.proto";
      import "google/protobuf/duration.proto"; import "google/protobuf/timestamp.proto";
      import "confluent/types/decimal.proto";
      message A {
        google.protobuf.Struct s = 1; google.protobuf.Int32Value w = 2;
        repeated google.protobuf.Duration d = 3; repeated google.protobuf.Timestamp t = 4;
        repeated confluent.type.Decimal m = 5; })"));
  const std::string json =
      R"({"s":{"a":[1.5,null,"x",true,{}]},"w":0,"d":["-0.25s","10s","0s"],)"
      R"("t":["2026-01-31T12:00:00.000000001Z",{"seconds":1,"nanos":-1}],"m":[-12.50,0]})";
  EXPECT_EQ(decoded(*schema, encoded(*schema, json)), json);
}

TEST(ProtobufRecords, ThatDoNotFitNameTheField) {
  const SchemaPtr schema = proto(std::string(kBet));
  const std::vector<std::pair<std::string, std::string_view>> payloads = {
      {""s, "The message indexes"},
      {"\x02\x02"s, "The message indexes"},
      {"\x00\x2a\x00\x2a\x03\x12\x01\xff"s, "legs[1].event: The string is not UTF-8."},
      {"\x00\x2a\x02\x08\x01"s, "legs[0].odds: The field has the type double, and the record has"},
      {"\x00\x12\x05x"s, "note: The value is cut off."},
      {"\x00\x52\x01\x80"s, "deltas: The list's last number is cut off."},
      {"\x00\x00"s, "The bytes are not Protobuf"},
      {"\0"s + repeated("\x7b", 100'000), "Field 15 is not in the schema. Groups nest too deep."},
  };
  for (const auto& [payload, cause] : payloads) {
    const auto valid = schema->validate(base::as_bytes(payload));
    ASSERT_FALSE(valid) << cause;
    EXPECT_TRUE(valid.error().text().starts_with(cause)) << valid.error().text();
    EXPECT_EQ(decoded(*schema, payload), valid.error().text());
  }
  const std::vector<std::pair<std::string_view, std::string_view>> texts = {
      {R"({"legs":[{},{"ods":1}]})", "legs[1].ods: The message Leg has no such field."},
      {R"({"deltas":[2147483648]})", "deltas[0]: \"2147483648\" is no sint32."},
      {R"({"bet_id":1.5})", "bet_id: \"1.5\" is no int64."},
      {R"({"card":"a","wallet":1})", "wallet: Another field of the oneof pay is set already."},
      {R"({"state":"LOST"})", "state: The enum State lacks \"LOST\"."},
      {R"({"placed":"today"})", "placed: \"today\" is no time"},
  };
  for (const auto& [json, cause] : texts) {
    EXPECT_TRUE(encoded(*schema, json).starts_with(cause)) << encoded(*schema, json);
  }
}

TEST(ProtobufRecords, AreLimitedInDepthAndInTheirJson) {
  const SchemaPtr schema =
      proto(proto3("message A { repeated A a = 1; int32 " + repeated("n", 400) + " = 2; }"));
  std::string deep;
  for (std::size_t i = 0; i <= kDepthMax; ++i) {
    const std::size_t size = deep.size();
    deep = std::string{'\x0a', static_cast<char>(size % 128 + 128), static_cast<char>(size / 128)} +
           deep;
  }
  EXPECT_TRUE(decoded(*schema, '\0' + deep).ends_with("nests deeper than 100 levels."));
  EXPECT_TRUE(decoded(*schema, '\0' + repeated("\x0a\x00"s, 20'000)).ends_with(" bytes."));
}

// The names of the changes for which `reader` cannot read what `writer` wrote.
std::string changes(const SchemaPtr& writer, const SchemaPtr& reader) {
  std::string names;
  for (const Error& error : reader->cannot_read(*writer)) {
    names += (names.empty() ? "" : " ") + error.message.substr(0, error.message.find(':'));
  }
  return names;
}

TEST(ProtobufEvolution, FollowsTheRulesOfRegistries) {
  struct Case {
    std::string_view writer, reader, changes;
  };
  const std::vector<Case> cases = {
      {"int32 a = 1; bool b = 2;", "int64 renamed = 1; string c = 3;", ""},
      {"string a = 1; E e = 2;", "repeated bytes a = 1; uint32 e = 2;", ""},
      {"int32 a = 1;", "sint32 a = 1;", "FIELD_SCALAR_KIND_CHANGED"},
      {"float a = 1;", "double a = 1;", "FIELD_SCALAR_KIND_CHANGED"},
      {"map<string, int32> a = 1;", "map<string, int64> b = 1;", ""},
      {"map<string, int32> a = 1;", "map<int32, int32> a = 1;", "FIELD_SCALAR_KIND_CHANGED"},
      {"map<string, A> a = 1;", "repeated A a = 1;", "FIELD_KIND_CHANGED"},
      {"bytes a = 1;", "B a = 1;", "FIELD_KIND_CHANGED"},
      {"A a = 1;", "B a = 1;", "FIELD_NAMED_TYPE_CHANGED"},
      {"repeated int32 a = 1;", "int32 a = 1;", "FIELD_NUMERIC_LABEL_CHANGED"},
      {"int32 a = 1;", "optional int32 a = 1; message N {}", ""},
      {"message N {}", "", "MESSAGE_REMOVED"},
      {"int32 a = 1;", "oneof o { int32 a = 1; int32 b = 2; }", ""},
      {"int32 a = 1; int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }",
       "MULTIPLE_FIELDS_MOVED_TO_ONEOF"},
      {"oneof o { int32 a = 1; } int32 b = 2;", "oneof o { int32 a = 1; int32 b = 2; }",
       "FIELD_MOVED_TO_EXISTING_ONEOF"},
      {"oneof o { int32 a = 1; int32 b = 2; }", "oneof o { int32 a = 1; }", "ONEOF_FIELD_REMOVED"},
      {"oneof o { int32 a = 1; int32 b = 2; }", "oneof p { int32 a = 1; int32 b = 2; }", ""},
      {"oneof o { bool a = 1; B b = 2; }", "oneof p { B b = 2; }", "ONEOF_FIELD_REMOVED"},
      {"oneof o { bool a = 1; B b = 2; }", "bool a = 1; oneof o { B b = 2; }", ""},
      {"oneof o { bool a = 1; B b = 2; }", "", ""},
  };
  const auto file = [](std::string_view body) {
    return proto(proto3("message A { " + std::string(body) + " } message B {} enum E { Z = 0; }"));
  };
  for (const Case& one : cases) {
    EXPECT_EQ(changes(file(one.writer), file(one.reader)), one.changes) << one.reader;
  }
  const SchemaPtr required = proto("message A { required int32 a = 1; }");
  EXPECT_EQ(changes(proto("message A {}"), required), "REQUIRED_FIELD_ADDED");
  EXPECT_EQ(changes(required, proto("message A {}")), "REQUIRED_FIELD_REMOVED");
  EXPECT_EQ(changes(required, proto("package p; message A {}")), "PACKAGE_CHANGED");
}

TEST(ProtobufEvolution, LooksIntoReferences) {
  const auto with = [](std::string_view imported) {
    return proto(proto3("import 'b.proto'; message A { B b = 1; }"),
                 {{"b.proto", proto(proto3(imported))}});
  };
  const SchemaPtr first = with("message B { int32 n = 1; B next = 2; } message Unused {}");
  EXPECT_EQ(changes(first, with("message B { int64 n = 1; B next = 2; }")), "");
  EXPECT_EQ(changes(first, with("message B { string n = 1; }")), "FIELD_SCALAR_KIND_CHANGED");
  const auto moved = [](const std::string& type) {
    return proto(proto3("import 'b.proto'; message A { p.B b = 1; }"),
                 {{"b.proto", proto(proto3("package p; message B { " + type + " n = 1; }"))}});
  };
  EXPECT_EQ(changes(first, moved("int32")), "");
  EXPECT_EQ(changes(first, moved("string")), "FIELD_SCALAR_KIND_CHANGED");
}

TEST(ProtobufImports, ASchemaThatOnlyPassesOneOnStandsForIt) {
  const auto passing_on = [](const std::string& type) {
    return proto(proto3("import public 'b.proto';"),
                 {{"b.proto", proto(proto3("package p; message B { " + type + " n = 1; }"))}});
  };
  EXPECT_EQ(decoded(*passing_on("int32"), "\0\x08\x01"s), R"({"n":1})");
  EXPECT_EQ(encoded(*passing_on("int32"), R"({"n":1})", "B"), "\0\x08\x01"s);
  EXPECT_EQ(changes(passing_on("int32"), passing_on("string")), "FIELD_SCALAR_KIND_CHANGED");
}

TEST(ProtobufText, MayHaveNamesThatDifferOnlyInUnderscores) {
  const std::string fields = "string _id = 1; double id = 2; bool m_ = 3; map<bool, A> m = 4;";
  const SchemaPtr schema = proto(proto3("message A { " + fields + " }"));
  const std::string json = R"({"_id":"x","id":2.0,"m_":true,"m":{}})";
  EXPECT_EQ(decoded(*schema, encoded(*schema, json)), json);
  EXPECT_EQ(canonical(schema->text(TextForm::kSerialized)), schema->text(TextForm::kCanonical));
  const SchemaPtr user =
      proto(proto3("import 'a.proto'; message B { A a = 1; }"), {{"a.proto", schema}});
  EXPECT_EQ(decoded(*user, encoded(*user, "{\"a\":" + json + "}")), "{\"a\":" + json + "}");
  for (const char* wrong : {"required bool r = 5;", "bool id = 5;", "Unknown u = 5;"}) {
    EXPECT_NE(refusal(proto3("message A { " + fields + wrong + " }")), "accepted") << wrong;
  }
}

TEST(ProtobufRecords, MayCountMessagesWithoutTheEntriesOfMaps) {
  const SchemaPtr schema =
      proto(proto3("message A { map<bool, bool> m = 1; message B { int32 n = 1; } }"));
  EXPECT_EQ(decoded(*schema, "\x04\x00\x02\x08\x07"s), R"({"n":7})");
  EXPECT_EQ(decoded(*schema, "\x04\x00\x00\x08\x07"s), R"({"n":7})");
}

TEST(ProtobufRecords, OfAnUnclearTextAreDoubtedIfTwoMessagesFit) {
  const std::string text = proto3(
      "message E { map<bool, bool> m = 1; message Paid { int32 paid = 1; } "
      "message Back { int32 back = 1; } message Note { string note = 1; } }");
  const SchemaPtr old = proto(text);
  EXPECT_EQ(unclear_numbering(*old).value_or(Error{}).path, "E.Paid");
  const std::string either = "\x04\x00\x02\x08\x07"s;
  EXPECT_TRUE(old->validate(base::as_bytes(either)));
  EXPECT_EQ(decoded(*old, either), R"({"paid":7})");
  EXPECT_EQ(encoded(*old, R"({"paid":7})", "E.Paid"), either);
  EXPECT_TRUE(unclear_message(*old, base::as_bytes(either)));
  EXPECT_FALSE(unclear_message(*old, base::as_bytes("\x04\x00\x04\x08\x07"s)));
  EXPECT_EQ(decoded(*old, "\x04\x00\x04\x08\x07"s), R"({"back":7})");
  EXPECT_EQ(decoded(*old, "\x04\x00\x04\x0a\x01x"s), R"({"note":"x"})");
  EXPECT_TRUE(unclear_numbering(*proto("import public 'e';", {{"e", old}})));
  const SchemaPtr clear = proto(for_new_id(text));
  EXPECT_FALSE(unclear_numbering(*clear));
  EXPECT_EQ(decoded(*clear, either), R"({"paid":7})");
}

TEST(ProtobufRecords, KeepWhatJsonCannotHoldUnlessTheValueIsChanged) {
  const SchemaPtr schema = proto(
      "message A { optional string s = 1; optional int32 n = 2 [default = 5]; } "
      "message B { optional string s = 1; }");
  const std::string latin = "\x00\x0a\x01\xdf"s;
  EXPECT_TRUE(decoded(*schema, latin).ends_with(R"("n":5,"@unset":["n"],"@exact":"CgHf"})"));
  EXPECT_EQ(encoded(*schema, decoded(*schema, latin)), latin);
  EXPECT_EQ(encoded(*schema, R"({"s":"x","n":6,"@unset":["n"],"@exact":"CgHf"})"),
            "\x00\x0a\x01x\x10\x06"s);
  EXPECT_EQ(encoded(*schema, R"({"@exact":"CgHf"})"), "\0"s);
  EXPECT_TRUE(encoded(*schema, R"({"s":"x","@unknown":"CgHf"})").contains("by name too"));
  EXPECT_EQ(decoded(*schema, "\x02\x02"s), R"({"@type":"B"})");
  EXPECT_TRUE(encoded(*schema, R"({"@type":"B"})", "A").contains("has the type A, not"));
}

TEST(ProtobufRecords, KeepThePrecisionOfADecimalWithoutRepeatingItsValue) {
  const SchemaPtr schema = proto(
      "import 'confluent/type/decimal.proto'; message A { repeated confluent.type.Decimal d = 1; "
      "}");
  const auto with = [&](const std::string& first, const std::string& second) {
    return encoded(*schema, R"({"d":[{"value":"MDk=","scale":2,"precision":)" + first +
                                R"(},{"value":"/w==","scale":2,"precision":)" + second + "}]}");
  };
  const std::string head = R"({"d":[123.45,-0.01],"@precision":{"d":)";
  EXPECT_EQ(decoded(*schema, with("5", "1")), head + R"("digits"}})");
  EXPECT_EQ(decoded(*schema, with("9", "9")), head + "9}}");
  EXPECT_EQ(encoded(*schema, head + "3}}"), with("5", "3"));
  for (const char* first : {"0", "1", "5", "9"}) {
    for (const char* second : {"0", "1", "5", "9"}) {
      EXPECT_EQ(encoded(*schema, decoded(*schema, with(first, second))), with(first, second));
    }
  }
}

TEST(ProtobufRecords, ShowFarTimesWithTheirNanoseconds) {
  const SchemaPtr schema = proto(std::string(kBet));
  const std::string placed = R"("placed":"0001-01-01T00:00:00.000000001Z")";
  EXPECT_TRUE(decoded(*schema, encoded(*schema, "{" + placed + "}")).contains(placed));
  EXPECT_TRUE(
      encoded(*schema, R"({"placed":"2026-01-01T00:00:00.0000000001Z"})").contains("no time"));
}

TEST(ProtobufText, MayEndItsLinesWithCarriageReturns) {
  EXPECT_EQ(canonical("package p;\r// it's a bet\rmessage A {}\r"),
            canonical("package p; message A {}"));
}

TEST(ProtobufText, IsRespelledOnlyWhereJavaWouldMisreadIt) {
  EXPECT_EQ(respelled(R"({ a: 1e+06 b: "\303\237 \\303 1e+06" c: "\377" } // 1e+06)"),
            R"({ a: 1e06 b: "ß \\303 1e+06" c: "\377" } // 1e+06)");
}

TEST(ProtobufIdentity, HasTheOrderOfMessagesAndTheContentOfImports) {
  const auto identity = [](const std::string& body, const std::string& imported = "message I {}") {
    return proto(proto3("import 'i';" + body), {{"i", proto(imported)}})->text(TextForm::kIdentity);
  };
  EXPECT_EQ(
      identity(
          "message A { bool a = 1; I b = 2; reserved 3, 4; } enum E { X = 0; } enum F { Y = 0; }"),
      identity("enum F { Y = 0; } enum E { X = 0; } message A { I b = 2; bool a = 1; reserved 3 to "
               "4; }"));
  EXPECT_NE(identity("message A {} message B {}"), identity("message B {} message A {}"));
  EXPECT_NE(identity(""), identity("", "message J {}"));
}

}  // namespace
}  // namespace moldau::serde::protobuf
