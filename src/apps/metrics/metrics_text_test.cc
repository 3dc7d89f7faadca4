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

}  // namespace
}  // namespace moldau::console
