#include "config/token_settings.h"

#include <algorithm>
#include <chrono>

#include "config/internal/values_reader.h"

namespace moldau::config::internal {

void read_tokens(ValuesReader& values, TokenSettings& tokens) {
  tokens.secret = values.maybe_text("delegation.token.secret.key").value_or("");
  tokens.lifetime_max = values.milliseconds("delegation.token.max.lifetime.ms");
  tokens.renewal = values.milliseconds("delegation.token.expiry.time.ms");
  tokens.sweep_interval = values.milliseconds("delegation.token.expiry.check.interval.ms");
  // A longer time would overflow a timer.
  tokens.sweep_interval =
      std::min<base::Milliseconds64>(tokens.sweep_interval, std::chrono::days(365));
}

}  // namespace moldau::config::internal
