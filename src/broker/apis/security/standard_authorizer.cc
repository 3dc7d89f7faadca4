// The cache in front of the ACLs, and the trace that a denial leaves.
#include "apis/security/standard_authorizer.h"

#include <algorithm>
#include <functional>

#include "apis/broker_services.h"
#include "metadata/set_aside.h"

namespace moldau::broker {
namespace {

// Lines in half a minute about denials.
constexpr std::uint32_t kDenialLinesMax = 20;

}  // namespace

StandardAuthorizer::StandardAuthorizer(const BrokerServices& broker, rt::Loop& loop,
                                       AuditLog& audit)
    : broker_(&broker), audit_(&audit), log_(loop, "authorizer", kDenialLinesMax) {}

metadata::AclPolicy StandardAuthorizer::policy() const {
  const config::AccessSettings& access = broker_->config().access;
  return {.super_users = access.super_users, .open_without_acls = access.open_without_acls};
}

bool StandardAuthorizer::is_super_user(const Principal& principal) const {
  return std::ranges::count(broker_->config().access.super_users, principal.to_string()) > 0;
}

bool StandardAuthorizer::follow_image() const {
  if (!broker_->acls_loaded()) return false;
  const base::Offset offset = broker_->image_offset();  // first: the image is at least as new
  if (offset == image_offset_) return true;
  image_offset_ = offset;
  const ImagePtr image = broker_->image();
  if (image->acl_set().same_as(acls_)) return true;
  acls_ = image->acl_set();
  for (Grant& grant : grants_) grant.operation = Operation::kAny;
  return true;
}

bool StandardAuthorizer::allows(const RequestContext& context, Operation operation,
                                ResourceType type, std::string_view name) const {
  const Principal& who = context.principal;
  if (!follow_image()) return is_super_user(who);
  if (grants_.empty()) grants_.resize(kGrantsMax);
  const std::hash<std::string_view> hash;
  const std::size_t place = hash(name) + 31 * hash(who.name) + 961 * hash(context.peer.host) +
                            static_cast<std::size_t>(operation);
  Grant& grant = grants_[place % kGrantsMax];
  if (grant.operation == operation && grant.type == type && grant.name == name &&
      grant.principal_name == who.name && grant.principal_type == who.type &&
      grant.address == context.peer.host) {
    return true;
  }
  const std::string principal = who.to_string();
  const metadata::AclQuestion question{principal, context.peer.host, operation, type, name};
  // This decision is not remembered, since it also changes when such a topic is created.
  if (metadata::may_be_set_aside(name)) {
    return metadata::decide_access(*broker_->image(), policy(), question).allowed;
  }
  if (!acls_.decide(policy(), question).allowed) return false;
  if (name.size() + principal.size() <= kGrantBytesMax) {
    grant = {operation, type, std::string(name), who.type, who.name, context.peer.host};
  }
  return true;
}

bool StandardAuthorizer::authorize(const RequestContext& context, Operation operation,
                                   ResourceType type, std::string_view name) const {
  if (allows(context, operation, type, name)) return true;
  const std::string principal = context.principal.to_string();
  tell_denial(context, operation,
              to_text(metadata::AclTarget{.type = type, .name = std::string(name)}),
              broker_->acls_loaded()
                  ? metadata::decide_access(*broker_->image(), policy(),
                                            {principal, context.peer.host, operation, type, name})
                        .why()
                  : "the ACLs are not loaded yet");
  return false;
}

bool StandardAuthorizer::authorize_any(const RequestContext& context, Operation operation,
                                       ResourceType type) const {
  const std::string principal = context.principal.to_string();
  const bool allowed =
      follow_image()
          ? acls_.allows_any(policy(), {principal, context.peer.host, operation, type, ""})
          : is_super_user(context.principal);
  if (!allowed) {
    tell_denial(context, operation, "any " + std::string(name_of(type)), "no ACL allows it");
  }
  return allowed;
}

// A request that asks for each partition of a topic is one denial.
void StandardAuthorizer::tell_denial(const RequestContext& context, Operation operation,
                                     const std::string& resource, const std::string& why) const {
  const std::string principal = context.principal.to_string();
  std::string denial = base::format_line(
      "{} {} {} {} {} {}", {context.peer.to_string(), context.correlation_id, principal,
                            static_cast<int>(context.api_key), name_of(operation), resource});
  // A forwarded request has no port, so that the next client may look the same.
  if (denial == last_denial_ && !context.forwarded) return;
  last_denial_ = std::move(denial);
  audit_->denial(context, name_of(operation), resource, why);
  const auto cut = [](std::string_view text) { return text.substr(0, kAuditTextBytesMax); };
  log_.write(base::LogLevel::kInfo,
             "{principal} at {peer} is denied {operation} on {resource}: {reason}",
             {cut(principal), context.peer.host, name_of(operation), cut(resource), cut(why)});
}

}  // namespace moldau::broker
