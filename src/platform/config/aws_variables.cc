#include "config/aws_variables.h"

#include <string>
#include <string_view>

namespace moldau::config {

void apply_aws_variables(const Values& environment, Properties& properties) {
  if (!properties.get("moldau.tier.url").value_or("").contains("s3://")) return;
  const auto has = [&](const std::string& name) {
    return !properties.get("moldau.tier.s3." + name).value_or("").empty();
  };
  const auto take = [&](std::string_view variable, const std::string& name) {
    const auto found = environment.find(variable);
    if (found == environment.end() || found->second.empty() || has(name)) return false;
    properties.set("moldau.tier.s3." + name, found->second);
    return true;
  };
  take("AWS_REGION", "region");
  take("AWS_DEFAULT_REGION", "region");
  take("AWS_ENDPOINT_URL_S3", "endpoint");
  take("AWS_ENDPOINT_URL", "endpoint");
  take("AWS_ENDPOINT_URL_STS", "sts.endpoint");
  take("AWS_CA_BUNDLE", "ca.file");
  if (has("access.key") || has("secret.key") || has("instance.endpoint")) return;
  if (!has("web.identity.token.file") && take("AWS_ACCESS_KEY_ID", "access.key")) {
    take("AWS_SECRET_ACCESS_KEY", "secret.key");
    take("AWS_SESSION_TOKEN", "session.token");
    return;
  }
  take("AWS_WEB_IDENTITY_TOKEN_FILE", "web.identity.token.file");
  if (has("web.identity.token.file")) take("AWS_ROLE_ARN", "role.arn");
}

}  // namespace moldau::config
