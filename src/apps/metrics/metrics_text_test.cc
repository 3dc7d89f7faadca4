// The metrics of features in Prometheus' text form.
#include "metrics/metrics_text.h"

#include <gtest/gtest.h>

namespace moldau::console {
namespace {

TEST(MetricsText, WritesAFamilyWithItsTypeAndEscapedLabels) {
  broker::MetricFamily counter{"copies_total", "Copies."};
  counter.add({{"link", "a\"b"}, {"state", "on"}}, 3);
  broker::MetricFamily gauge{"lag_seconds", "Lag."};
  gauge.add({}, 0.5);
  MetricsText text;
  text.family(counter);
  text.family(gauge);
  EXPECT_EQ(text.take(),
            "# HELP copies_total Copies.\n# TYPE copies_total counter\n"
            "copies_total{link=\"a\\\"b\",state=\"on\"} 3\n"
            "# HELP lag_seconds Lag.\n# TYPE lag_seconds gauge\nlag_seconds 0.5\n");
}

// The series of a family with a value for each of three topics. The caller may see the first.
std::string series_for_stranger(std::string_view name) {
  MetricsText text({.all = false, .may_describe = [](metadata::AclResource, std::string_view of) {
                      return of == "own";
                    }});
  text.describe(name, "gauge", "Help.");
  double number = 0;
  for (const char* topic : {"own", "secret", "other"}) {
    text.value(name, {{"topic", topic}, {"partition", 0}}, ++number);
  }
  text.single("next", "gauge", "Help.", 0);
  const std::string page = text.take();
  const std::size_t first = page.find("gauge\n") + 6;
  const std::size_t second = page.find('\n', first) + 1;
  EXPECT_EQ(page.substr(first, second - first),
            std::string(name) + "{topic=\"own\",partition=\"0\"} 1\n");
  return page.substr(second, page.find("# HELP next") - second);
}

TEST(MetricsText, HiddenNamesBecomeOneSeriesOrNone) {
  EXPECT_EQ(series_for_stranger("lag_seconds"), "lag_seconds 3\n");
  EXPECT_EQ(series_for_stranger("lag_records"), "lag_records 5\n");
  EXPECT_EQ(series_for_stranger("kafka_consumergroup_lag"), "kafka_consumergroup_lag 3\n");
  EXPECT_EQ(series_for_stranger("bytes_total"), "");
  EXPECT_EQ(series_for_stranger("kafka_log_log_logendoffset"), "");
}

TEST(MetricsText, LinksAreHiddenAlsoAsHoldersOfCredentials) {
  broker::MetricFamily partitions{"partitions", "Help."};
  broker::MetricFamily expiry{"key_expiry_time_seconds", "Help."};
  double number = 0;
  for (const std::string link : {"secret", "other"}) {
    partitions.add({{"link", link}, {"state", "stopped"}}, 1);
    expiry.add({{"holder", "link " + link}, {"kind", "token"}}, ++number);
  }
  expiry.add({{"holder", "listener A"}, {"kind", "token"}}, 7);
  MetricsText text({.all = false});
  text.family(partitions);
  text.family(expiry);
  const std::string page = text.take();
  EXPECT_FALSE(page.contains("secret") || page.contains("other")) << page;
  EXPECT_TRUE(page.contains("\npartitions{state=\"stopped\"} 2\n")) << page;
  EXPECT_TRUE(
      page.ends_with("{holder=\"listener A\",kind=\"token\"} 7\n"
                     "key_expiry_time_seconds{kind=\"token\"} 1\n"))
      << page;
}

}  // namespace
}  // namespace moldau::console
