// Lines as their loggers write them.
#include "logformat/log_line.h"

#include <gtest/gtest.h>

#include "logformat/syslog.h"

namespace moldau::logformat {
namespace {

// "TIME|SEVERITY|HOST|APP|MESSAGE|STACK" of each line, with the time of day only.
std::string parts_of(std::string_view value) {
  std::string all;
  visit_log_lines(value, [&all](const LogLine& line) {
    std::string time;
    if (line.time) append_time(time, *line.time);
    EXPECT_TRUE(time.empty() || time.starts_with("2023-11-14")) << time;
    all += (time.empty() ? "" : time.substr(11, 12)) + "|" +
           std::string(line.severity ? name_of(*line.severity) : "") + "|" + line.host + "|" +
           line.app + "|" + line.message.value_or("(whole)") + "|" + line.stack;
  });
  return all;
}

TEST(LogLineTest, ReadsCommonLoggers) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {R"({"@timestamp":"2023-11-14T23:13:20.123+01:00","message":"m","logger_name":"a.B",
           "level":"ERROR","level_value":40000,"stack_trace":"E\n\tat x"})",
       "22:13:20.123|error||a.B|m|E\n\tat x"},
      {R"({"timestamp":1700000000123,"level":"WARN","loggerName":"a.B","message":"got {}",
           "formattedMessage":"got 1","throwable":null})",
       "22:13:20.123|warning||a.B|got 1|"},
      {R"({"level":50,"time":1700000000123,"hostname":"h",
           "name":"a","err":{"stack":"S"},"msg":"m"})",
       "22:13:20.123|error|h|a|m|S"},
      {R"({"level":"dpanic","ts":1700000000.123,"logger":"a","msg":"m","stacktrace":"S"})",
       "22:13:20.123|critical||a|m|S"},
      {R"({"level":"info","ts":"2023-11-14T17:13:20.123-0500","msg":"m"})",
       "22:13:20.123|info|||m|"},
      {R"({"time":"2023-11-14T22:13:20.123Z","level":"ERROR+2","msg":"m"})",
       "22:13:20.123|error|||m|"},
      {R"({"log.level":"error","message":"m","service.name":"a","host":{"name":"h"},"event":{}})",
       "|error|h|a|m|"},
      {R"({"log":{"level":"WARN"},"message":"m","error":{"stack_trace":"S"}})", "|warning|||m|S"},
      {R"({"__REALTIME_TIMESTAMP":"1700000000123000","PRIORITY":"3","_HOSTNAME":"h",
           "SYSLOG_IDENTIFIER":"a","_COMM":"c","MESSAGE":[27,104,105]})",
       "22:13:20.123|error|h|a|\x1bhi|"},
      {R"({"timeUnixNano":"1700000000123000000","severityNumber":17,"body":{"stringValue":"m"}})",
       "22:13:20.123|error|||m|"},
      {R"({"body":"m","severity_text":"WARN","resource":{"attributes":{"service.name":"a"}}})",
       "|warning||a|m|"},
      {R"({"resourceLogs":[{"scopeLogs":[{"logRecords":[{"severityNumber":9,
           "body":{"stringValue":"m"}},
           {"severityNumber":17,"timeUnixNano":"1700000000123000000"}]}]}]})",
       "|info|||m|22:13:20.123|error||||"},
      {R"({"level":3,"short_message":"m","host":"h"})", "|error|h||m|"},
      {"\xef\xbb\xbf{\"l\\u0065vel\":\"error\",\"n\":NaN,\"message\":\"\xff \\ud83d\"}",
       "|error|||\xff \xef\xbf\xbd|"},
      {R"({"level":"error","code":7})", "|error|||(whole)|"},
      {R"({"message":"m","time":12.5})", "||||m|"},
      {R"({"event":"click","name":"n","time":1700000000})", "||||(whole)|"},
      {R"({"event":"won","level":5})", "|notice|||(whole)|"},
      {R"({"log":"{\"level\":50,\"msg\":\"m\"}\n","stream":"stderr"})", "|error|||m|"},
      {R"({"body":"{\"msg\":\"m\"}"})", "||||(whole)|"},
      {R"({"order":7,"priority":1})", "||||(whole)|"},
      {R"({"level":"error","message":"cut)", "||||(whole)|"}};
  for (const auto& [value, parts] : cases) EXPECT_EQ(parts_of(value), parts) << value;
}

std::string sent_by_syslog(std::string_view message) {
  return std::string(SyslogReader().read({message}, "10.0.0.1", 1'700'000'000'404'000).json);
}

TEST(LogLineTest, ReadsJsonWithinSyslog) {
  EXPECT_EQ(
      parts_of(sent_by_syslog(R"(<14>1 - h a - - - @cee: {"level":50,"msg":"m","stack":"S"})")),
      "22:13:20.404|error|h|a|m|S");
  EXPECT_EQ(parts_of(sent_by_syslog(R"(<11>1 - h a - - - {"level":30,"msg":"m"})")),
            "22:13:20.404|error|h|a|m|");
}

TEST(LogLineTest, SearchesTheWholeEntryButNotItsFrame) {
  const auto where = [](const std::string& value, std::string_view wanted) {
    const auto found = find_in_line(
        read_log_line(value), [wanted](std::string_view text) { return text.contains(wanted); },
        wanted.contains('"'));
    return found ? found->name : "nowhere";
  };
  const std::string entry = sent_by_syslog(
      R"(<14>1 - h shop - - [t id="abc"] {"level":50,"msg":"m","who": "M\u00fcller"})");
  EXPECT_EQ(where(entry, "Müller"), "who");
  EXPECT_EQ(where(entry, "abc"), "attributes.t.id");
  EXPECT_EQ(where(entry, "who"), "who");
  EXPECT_EQ(where(entry, "shop"), "");
  EXPECT_EQ(where(entry, "shop: m"), "");
  EXPECT_NE(where(entry, R"("who":"Müller")"), "nowhere");
  EXPECT_NE(where(entry, "u00fc"), "nowhere");
  for (const char* frame : {"time", "404", "host", "attributes", "source", "severity"}) {
    EXPECT_EQ(where(entry, frame), "nowhere") << frame;
  }
  EXPECT_EQ(where(R"({"level":50,"msg":"m"})", ":50,"), "");
}

}  // namespace
}  // namespace moldau::logformat
