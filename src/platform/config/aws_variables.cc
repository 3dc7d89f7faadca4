#include "config/aws_variables.h"

#include <string>
#include <string_view>

#include "base/text.h"
#include "config/internal/variable_reader.h"

namespace moldau::config {

void apply_aws_variables(const Values& environment, Properties& properties) {
  if (!properties.get("moldau.tier.url").value_or("").contains("s3://")) return;
  const auto has = [&](const std::string& name) {
    return !properties.get("moldau.tier.s3." + name).value_or("").empty();
  };
  const auto take = [&](std::string_view variable, const std::string& name,
                        const std::string& before = "") {
    const auto found = environment.find(variable);
    if (found == environment.end() || found->second.empty() || has(name)) return false;
    properties.set("moldau.tier.s3." + name, before + found->second);
    return true;
  };
  // As in AWS's tools, any other value means false.
  const auto take_if_true = [&](std::string_view variable, const std::string& name) {
    const auto found = environment.find(variable);
    if (found == environment.end() || base::lower(found->second) != "true") return;
    if (!has(name)) properties.set("moldau.tier.s3." + name, "true");
  };
  take_if_true("AWS_USE_FIPS_ENDPOINT", "fips");
  take_if_true("AWS_USE_DUALSTACK_ENDPOINT", "dualstack");
  take("AWS_REGION", "region");
  take("AWS_DEFAULT_REGION", "region");
  take("AWS_ENDPOINT_URL_STS", "sts.endpoint");
  // AWS_ENDPOINT_URL is for each service without a variable of its own. So is the setting
  // `endpoint`, which beats it.
  const bool s3_has_its_own = take("AWS_ENDPOINT_URL_S3", "endpoint");
  take("AWS_ENDPOINT_URL", s3_has_its_own ? "sts.endpoint" : "endpoint");
  take("AWS_CA_BUNDLE", "ca.file");
  if (has("access.key") || has("secret.key") || has("container.endpoint") ||
      has("instance.endpoint")) {
    return;
  }
  if (!has("web.identity.token.file") && take("AWS_ACCESS_KEY_ID", "access.key")) {
    take("AWS_SECRET_ACCESS_KEY", "secret.key");
    take("AWS_SESSION_TOKEN", "session.token");
    return;
  }
  take("AWS_WEB_IDENTITY_TOKEN_FILE", "web.identity.token.file");
  if (has("web.identity.token.file")) {
    take("AWS_ROLE_ARN", "role.arn");
    return;
  }
  take("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI", "container.endpoint", "http://169.254.170.2");
  take("AWS_CONTAINER_CREDENTIALS_FULL_URI", "container.endpoint");
  if (has("container.token")) return;
  take("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", "container.token.file");
  take("AWS_CONTAINER_AUTHORIZATION_TOKEN", "container.token");
}

}  // namespace moldau::config
