// Records as text and back: escapes, format strings, JSON lines, filters.
#include <gtest/gtest.h>

#include "cmd/moldau/records/record_filter.h"
#include "cmd/moldau/records/record_format.h"
#include "cmd/moldau/records/record_json.h"

namespace moldau::cmd {
namespace {

using std::string_literals::operator""s;

const base::TopicPartition kPartition{.topic = base::TopicName("t"),
                                      .partition = base::PartitionIndex(3)};

// A batch of one record, read back: its views live as long as this.
struct Stored {
  explicit Stored(const record::NewRecord& wanted) {
    record::BatchBuilder builder({});
    EXPECT_TRUE(builder.add(wanted));
    batch = *builder.finish(contexts);
    batch.assign(base::Offset(7), base::LeaderEpoch(0));
    reader.emplace(*record::RecordReader::open(batch, contexts));
    EXPECT_TRUE(*reader->next(record));
  }
  record::CodecContexts contexts;
  record::StoredBatch batch;
  std::optional<record::RecordReader> reader;
  record::RecordView record;
};

std::string escaped(std::string_view text, Escape escape) {
  std::string out;
  append_escaped(text, escape, out);
  return out;
}

TEST(TextEscape, NoControlCharacterReachesATerminal) {
  const std::string nasty = "a\x1b]0;title\x07 b\tc\r\n\x9b"s + "31m \xc2\x9b" + "1m \x7f\0"s;
  EXPECT_EQ(escaped(nasty, Escape::kTerminal),
            "a\\x1b]0;title\\x07 b\tc\\r\n\\x9b31m \\xc2\\x9b1m \\x7f\\x00");
  EXPECT_EQ(escaped(nasty, Escape::kNone), nasty);
  EXPECT_EQ(escaped("a\tb\n\\x41", Escape::kAll), "a\\tb\\n\\\\x41");
  EXPECT_EQ(escaped("a\\b \"c\"", Escape::kTerminal), "a\\b \"c\"");
}

TEST(TextEscape, TextOfAnyLanguageStaysWhereverTheEscapeIs) {
  const std::string text =
      "příliš žluťoučký kůň, 你好, ©, \U0001F600 and more plain text behind it";
  EXPECT_EQ(escaped(text, Escape::kAll), text);
  for (std::size_t at = 0; at < 70; ++at) {
    const std::string before(at, 'x');
    EXPECT_EQ(escaped(before + "\x1b" + text, Escape::kTerminal), before + "\\x1b" + text);
    EXPECT_EQ(escaped(before + "\xff" + text, Escape::kTerminal), before + "\\xff" + text);
  }
}

std::string formatted(const char* format, const record::NewRecord& record) {
  std::string out;
  RecordFormat::parse(format)->append(kPartition, Stored(record).record, out);
  return out;
}

TEST(RecordFormat, KnowsTheLettersOfKcat) {
  const std::vector<record::NewHeader> headers{{.key = "a", .value = base::as_bytes("1")},
                                               {.key = "b", .value = std::nullopt}};
  const record::NewRecord record{.timestamp = base::Timestamp(5),
                                 .key = base::as_bytes("key"),
                                 .value = base::as_bytes("value"),
                                 .headers = headers};
  EXPECT_EQ(formatted(R"(%t %p %o %T %k %K %s %S %h %%\t\x41\x2\\\n)", record),
            "t 3 7 5 key 3 value 5 a=1,b= %\tA\x02\\\n");
  EXPECT_EQ(formatted("%R%s", record), "\0\0\0\5value"s);
  EXPECT_EQ(formatted("%k|%K|%s|%S|%R", {}), "|-1||-1|\xff\xff\xff\xff");
}

TEST(RecordFormat, NamesALetterThatItDoesNotKnow) {
  EXPECT_NE(RecordFormat::parse("%s %z").error().find("%z"), std::string::npos);
  EXPECT_FALSE(RecordFormat::parse("%"));
}

std::string json_of(const record::NewRecord& record) {
  std::string line;
  append_record_json(kPartition, Stored(record).record, line);
  return line;
}

TEST(RecordJson, WhatIsWrittenIsReadAsTheSameRecord) {
  std::string binary;
  for (int i = 0; i < 256; ++i) binary += static_cast<char>(i);
  const std::vector<std::optional<std::string>> texts{std::nullopt,
                                                      "",
                                                      "plain",
                                                      "\"quoted\" \\ \n\t\r\b",
                                                      "\x1b[31m \x7f \xc2\x9b \xc2\xa0",
                                                      "žluťoučký",
                                                      binary,
                                                      "\xff",
                                                      "\xff\xfe",
                                                      std::string(100, '"')};
  JsonRecordReader reader;
  for (const auto& key : texts) {
    for (const auto& value : texts) {
      const auto bytes = [](const std::optional<std::string>& text) {
        return text ? std::optional(base::as_bytes(*text)) : std::nullopt;
      };
      const std::vector<record::NewHeader> headers{
          {.key = key ? std::string_view(*key) : "", .value = bytes(value)}};
      const std::string line = json_of({.timestamp = base::Timestamp(17),
                                        .key = bytes(key),
                                        .value = bytes(value),
                                        .headers = headers});
      const auto read = reader.parse(line);
      ASSERT_TRUE(read) << line << ": " << read.error();
      EXPECT_EQ(read->partition, kPartition.partition);
      EXPECT_EQ(json_of(read->record), line);
      EXPECT_EQ(read->record.key.has_value(), key.has_value());
      if (key) EXPECT_EQ(base::as_text(*read->record.key), *key);
    }
  }
}

TEST(RecordJson, ReadsManyLargeRecords) {
  JsonRecordReader reader;
  const std::string value(20'000, 'v');
  for (int line = 0; line < 200; ++line) {
    EXPECT_FALSE(reader.parse(R"({"value": ")" + value + R"(", })"));
    const auto read = reader.parse(R"({"value": ")" + value + R"("})");
    ASSERT_TRUE(read);
    EXPECT_EQ(base::as_text(read->record.value.value_or(base::Bytes())), value);
  }
}

TEST(RecordJson, ReadsWhatPeopleWrite) {
  JsonRecordReader reader;
  const auto read = reader.parse(R"({"value": "v", "headers": {"type": "new"}})");
  ASSERT_TRUE(read);
  EXPECT_FALSE(read->partition);
  EXPECT_FALSE(read->record.key);
  EXPECT_EQ(read->record.timestamp, base::kNoTimestamp);
  ASSERT_EQ(read->record.headers.size(), 1U);
  EXPECT_EQ(read->record.headers[0].key, "type");
}

TEST(RecordJson, TellsAMissingValueFromNull) {
  JsonRecordReader reader;
  for (const char* line : {"{}", R"({"key": "a", "headers": {"value": "b"}})"}) {
    EXPECT_FALSE(reader.parse(line)) << line;
  }
  for (const char* line : {R"({"value": null})", R"({"value": ""})", R"({"value": {}})",
                           R"({"value_base64": null})", R"({"value_base64": "YQ=="})"}) {
    EXPECT_TRUE(reader.parse(line)) << line;
  }
}

TEST(RecordJson, RefusesSecondsUnlessTheRecordWasSavedSo) {
  JsonRecordReader reader;
  EXPECT_FALSE(reader.parse(R"({"timestamp": 1769860800, "value": "v"})"));
  EXPECT_TRUE(reader.parse(R"({"timestamp": 1769860800000, "value": "v"})"));
  EXPECT_TRUE(reader.parse(R"({"offset": 0, "timestamp": 1769860800, "value": "v"})"));
}

TEST(RecordJson, WhatIsNoStringIsSentAsItIsWritten) {
  JsonRecordReader reader;
  for (const std::string value : {"1", "0.10", "123456789012345678901234567890", "true", "[]",
                                  R"({"value": {"a\"},": [1, "\\"]}, "key": 2})"}) {
    const std::string line = R"( {"topic": "\",\"value\":", "value" : )" + value +
                             R"( , "headers": [{"key": "h", "value": 7}], "key":1e3})";
    const auto read = reader.parse(line);
    ASSERT_TRUE(read) << line << ": " << read.error();
    EXPECT_EQ(base::as_text(*read->record.value), value);
    EXPECT_EQ(base::as_text(*read->record.key), "1e3");
    EXPECT_EQ(read->record.headers[0].key, "h");
    EXPECT_EQ(base::as_text(*read->record.headers[0].value), "7");
  }
}

TEST(RecordJson, NamesWhatIsWrong) {
  JsonRecordReader reader;
  for (const auto& [line, named] : std::vector<std::pair<std::string, std::string>>{
           {"value", "not JSON"},
           {R"({"value": "v")", "not JSON"},
           {"[]", "not a JSON object"},
           {R"({"vlaue": "v"})", "vlaue"},
           {R"({"valuex": "v"})", "valuex"},
           {R"({"value_base64": 1})", "a string or null"},
           {R"({"value_base64": "?"})", "base64"},
           {R"({"timestamp": "now"})", "timestamp"},
           {R"({"partition": 4000000000})", "partition"},
           {R"({"headers": [{"value": "v"}]})", "no name"},
           {R"({"headers": ["a"]})", "headers"}}) {
    const auto read = reader.parse(line);
    ASSERT_FALSE(read) << line;
    EXPECT_NE(read.error().find(named), std::string::npos) << line << ": " << read.error();
  }
}

TEST(RecordFilter, PatternsMatchWholeTexts) {
  using logformat::matches_pattern;
  EXPECT_TRUE(matches_pattern("abc", "abc"));
  EXPECT_FALSE(matches_pattern("abc", "abcd"));
  EXPECT_FALSE(matches_pattern("abc", "ab"));
  EXPECT_TRUE(matches_pattern("*", ""));
  EXPECT_TRUE(matches_pattern("user-*", "user-42"));
  EXPECT_TRUE(matches_pattern("*42", "4242"));
  EXPECT_TRUE(matches_pattern("a*b*c", "a1b2b3c"));
  EXPECT_FALSE(matches_pattern("a*b*c", "a1c2b"));
  EXPECT_TRUE(matches_pattern(R"(a\*)", "a*"));
  EXPECT_FALSE(matches_pattern(R"(a\*)", "ab"));
  EXPECT_FALSE(matches_pattern("", "a"));
}

TEST(RecordFilter, JsonMatchesByItsMeaning) {
  const base::Bytes json = base::as_bytes(R"({"name": "M\u00fcller"})");
  const std::vector<record::NewHeader> headers{{.key = "who", .value = json}};
  const Stored stored({.key = json, .headers = headers});
  EXPECT_TRUE(RecordFilter::parse({R"({"name":"Müller"})"}, {"who=*Mü*"})->passes(stored.record));
  EXPECT_TRUE(RecordFilter::parse({"*u00fc*"}, {})->passes(stored.record));
  EXPECT_FALSE(RecordFilter::parse({"*Mö*"}, {})->passes(stored.record));
}

TEST(RecordFilter, AnyKeyAndAllHeaders) {
  const std::vector<record::NewHeader> headers{{.key = "a", .value = base::as_bytes("1")},
                                               {.key = "a", .value = base::as_bytes("2")},
                                               {.key = "none", .value = std::nullopt}};
  const Stored stored({.key = base::as_bytes("k"), .headers = headers});
  const auto passes = [&](const std::vector<std::string>& keys,
                          const std::vector<std::string>& wanted) {
    return RecordFilter::parse(keys, wanted)->passes(stored.record);
  };
  EXPECT_TRUE(passes({}, {}));
  EXPECT_TRUE(passes({"x", "k"}, {}));
  EXPECT_FALSE(passes({"x"}, {}));
  EXPECT_TRUE(passes({}, {"a=2", "none"}));
  EXPECT_FALSE(passes({}, {"a=2", "b"}));
  EXPECT_FALSE(passes({}, {"none=*"}));
  EXPECT_FALSE(passes({"x"}, {"a"}));
  EXPECT_FALSE(RecordFilter::parse({"k"}, {})->passes(Stored({}).record));
  EXPECT_FALSE(RecordFilter::parse({}, {"=1"}));
  for (const char* text : {"a=1 AND b=2", "a!=1", "a>5", "a = 1", "a==1", "a='x'", "a in (1)"}) {
    EXPECT_TRUE(header_filter_warning(text)) << text;
  }
  for (const char* text : {"a", "a=", "a=*x", "a=YQ==", "a=\"x\"", "a=salt and pepper"}) {
    EXPECT_FALSE(header_filter_warning(text)) << text;
  }
}

}  // namespace
}  // namespace moldau::cmd
