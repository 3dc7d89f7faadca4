// Stores the ACLs, quotas and users that a link copies. Each item is replaced only if it is still
// what the link has seen, so a link never overwrites what an administrator has just made.
#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "base/result.h"
#include "controller/internal/decisions.h"
#include "metadata/access_item.h"
#include "security/scram.h"

namespace moldau::controller {
namespace {

using metadata::AccessItem;
using Copied = std::expected<void, ApiError>;

// Two records for each, and the link's own, stay within kRecordsInDecisionMax.
constexpr std::size_t kCopiedItemsMax = 2'000;

template <class Results>
Copied first_refusal(const Results& results) {
  for (const auto& result : results) {
    if (result.error_code == wire::ErrorCode::kNone) continue;
    return std::unexpected(ApiError{.code = result.error_code, .message = result.error_message});
  }
  return {};
}

bool is_usable_credential(const wire::UserScramCredentialRecord& credential) {
  const auto mechanism = security::scram_numbered(credential.mechanism);
  if (!mechanism) return false;
  const std::size_t key_bytes = *mechanism == security::ScramMechanism::kSha256 ? 32 : 64;
  return !credential.name.empty() && credential.name.size() <= kScramFieldBytesMax &&
         credential.salt.size() <= kScramFieldBytesMax &&
         credential.iterations >= security::kScramIterationsMin &&
         credential.iterations <= security::kScramIterationsMax &&
         credential.stored_key.size() == key_bytes && credential.server_key.size() == key_bytes;
}

class CopiedAccess {
 public:
  explicit CopiedAccess(const View& view) : view_(&view) {}

  Copied replace(const metadata::Acl& acl, bool removes) {
    if (removes) {
      const metadata::AclFilter filter{.type = acl.target.type,
                                       .pattern = acl.target.pattern,
                                       .name = acl.target.name,
                                       .principal = acl.entry.principal,
                                       .host = acl.entry.host,
                                       .operation = acl.entry.operation,
                                       .permission = acl.entry.permission};
      view_->image().acl_set().for_each(filter, [&](const auto&, const auto&, const auto& ids) {
        for (const base::Uuid& id : ids) add(wire::RemoveAccessControlEntryRecord{.id = id});
      });
      return {};
    }
    auto& creation = new_acls_.creations.emplace_back();
    creation.resource_type = std::to_underlying(acl.target.type);
    creation.resource_pattern_type = std::to_underlying(acl.target.pattern);
    creation.resource_name = acl.target.name;
    creation.principal = acl.entry.principal;
    creation.host = acl.entry.host;
    creation.operation = std::to_underlying(acl.entry.operation);
    creation.permission_type = std::to_underlying(acl.entry.permission);
    return {};
  }

  Copied replace(const metadata::QuotaItem& quota, bool removes) {
    wire::AlterClientQuotasRequest request;
    auto& entry = request.entries.emplace_back();
    for (const auto& [type, name] : quota.entity) {
      entry.entity.push_back({.entity_type = type, .entity_name = name});
    }
    entry.ops.push_back({.key = quota.key, .value = quota.value, .remove = removes});
    auto decision = alter_client_quotas(*view_, request);
    std::ranges::move(decision.records, std::back_inserter(records_));
    return first_refusal(decision.response.entries);
  }

  Copied replace(const metadata::UserItem& user, bool removes) {
    if (!view_->version().scram()) {
      return refuse(wire::ErrorCode::kUnsupportedVersion, "Its metadata.version has no SCRAM.");
    }
    const std::size_t first = records_.size();
    std::set<std::int8_t> obsolete;
    if (const auto stored = metadata::find_item(view_->image(), user)) {
      for (const auto& one : std::get<metadata::UserItem>(*stored).credentials) {
        obsolete.insert(one.mechanism);
      }
    }
    if (removes) deleted_.insert("User:" + user.name);
    for (const auto& credential : user.credentials) {
      if (removes) break;
      if (!is_usable_credential(credential)) {
        return refuse(wire::ErrorCode::kUnacceptableCredential, "The credential is not valid.");
      }
      if (obsolete.erase(credential.mechanism) == 0 &&
          view_->image().scram().size() + ++new_credentials_ > kScramCredentialsMax) {
        return refuse(wire::ErrorCode::kPolicyViolation,
                      "The cluster takes no more SCRAM credentials. Delete unused ones.");
      }
      add(credential);
    }
    for (const std::int8_t mechanism : obsolete) {
      add(wire::RemoveUserScramCredentialRecord{.name = user.name, .mechanism = mechanism});
    }
    ApiError error = view_->admit(records_, first, Claim::kAdministration);
    if (error.failed()) return std::unexpected(std::move(error));
    return {};
  }

  std::expected<std::vector<metadata::Record>, ApiError> finish(const Context& context) {
    auto created = create_acls(*view_, context, new_acls_);
    TRY(first_refusal(created.response.results));
    std::vector<metadata::Record> all = token_revocations(*view_, deleted_);
    std::ranges::move(created.records, std::back_inserter(all));
    std::ranges::move(records_, std::back_inserter(all));
    return all;
  }

 private:
  void add(wire::MetadataRecord record) { records_.push_back(view_->record(std::move(record))); }

  const View* view_;
  wire::CreateAclsRequest new_acls_;
  std::vector<metadata::Record> records_;
  std::set<std::string> deleted_;  // principals
  std::size_t new_credentials_ = 0;
};

}  // namespace

std::expected<std::vector<metadata::Record>, ApiError> copy_access(
    const View& view, const Context& context, const wire::ChangeLinksRequest::Change& change) {
  if (change.access.size() > kCopiedItemsMax) {
    return refuse(wire::ErrorCode::kInvalidRequest, "The change has too many items.");
  }
  CopiedAccess copied(view);
  std::set<std::string> named;
  for (const auto& one : change.access) {
    const bool removes = one.after.empty();
    const auto item = metadata::decode_item(removes ? one.before.text() : one.after.text());
    if (!item || !named.insert(metadata::identity_of(*item)).second) {
      return refuse(wire::ErrorCode::kInvalidRequest, "An item is malformed, or comes twice.");
    }
    const std::optional<AccessItem> stored = metadata::find_item(view.image(), *item);
    if ((stored ? metadata::encode_item(*stored) : "") != one.before.text()) {
      return refuse(wire::ErrorCode::kInvalidUpdateVersion, "It was changed meanwhile.");
    }
    TRY(std::visit([&](const auto& typed) { return copied.replace(typed, removes); }, *item));
  }
  return copied.finish(context);
}

}  // namespace moldau::controller
