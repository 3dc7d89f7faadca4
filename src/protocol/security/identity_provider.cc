#include "security/identity_provider.h"

#include <algorithm>
#include <utility>

#include "base/hex_text.h"
#include "base/text.h"
#include "security/http_text.h"
#include "security/sasl_text.h"

namespace moldau::security {
namespace {

// A zero byte would cut the path short, so its escape stays.
std::string decoded_file_path(std::string_view text) {
  std::string path = base::percent_decode(text).text;
  while (path.contains('\0')) path.replace(path.find('\0'), 1, "%00");
  return path;
}

std::string host_and_port(const ProviderUrl& url) {
  const std::string host = url.host.contains(':') ? "[" + url.host + "]" : url.host;
  const bool usual = url.port == (url.scheme == ProviderUrl::Scheme::kHttps ? 443 : 80);
  return usual ? host : host + ":" + std::to_string(url.port);
}

std::string origin_of(const ProviderUrl& url) {
  return (url.scheme == ProviderUrl::Scheme::kHttps ? "https://" : "http://") + host_and_port(url);
}

// A Location may be relative to the URL that was requested (RFC 3986).
std::string absolute_location(const ProviderUrl& from, std::string_view location) {
  const std::size_t mark = location.find_first_of(":/?#");
  if (mark != std::string_view::npos && location[mark] == ':') return std::string(location);
  const std::string origin = origin_of(from);
  if (location.starts_with("//")) return origin.substr(0, origin.find('/')).append(location);
  if (location.starts_with('/')) return origin + std::string(location);
  std::string path = from.path.substr(0, from.path.find('?'));
  if (location.starts_with('?')) return origin + path.append(location);
  path.erase(path.rfind('/') + 1);
  while (location.starts_with("./") || location.starts_with("../")) {
    if (location.starts_with("..") && path.size() > 1) {
      path.erase(path.rfind('/', path.size() - 2) + 1);
    }
    location.remove_prefix(location.find('/') + 1);
  }
  return origin + path.append(location);
}

}  // namespace

std::string ProviderUrl::to_string() const {
  if (scheme == Scheme::kFile) return "file:" + path;
  return origin_of(*this) + path.substr(0, path.find('?'));
}

std::optional<ProviderUrl> parse_provider_url(std::string_view text) {
  text = base::trim(text, base::kWhitespace);
  const std::size_t colon = text.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string scheme = base::lower(text.substr(0, colon));
  std::string_view rest = text.substr(colon + 1);
  ProviderUrl url;
  if (scheme == "file") {
    if (rest.starts_with("//localhost/")) rest.remove_prefix(11);
    if (rest.starts_with("///")) rest.remove_prefix(2);
    if (rest.empty() || rest.starts_with("//")) return std::nullopt;
    url.path = decoded_file_path(rest);
    return url;
  }
  const bool printable = std::ranges::all_of(rest, [](char c) { return c > ' ' && c <= '~'; });
  if ((scheme != "http" && scheme != "https") || !rest.starts_with("//") || !printable) {
    return std::nullopt;
  }
  url.scheme = scheme == "http" ? ProviderUrl::Scheme::kHttp : ProviderUrl::Scheme::kHttps;
  rest = rest.substr(2, rest.find('#') - 2);
  const std::string_view host = rest.substr(0, rest.find_first_of("/?"));
  // Sent as written: providers take characters, such as |, that a strict parser of URLs rejects.
  url.path = rest.substr(host.size());
  if (!url.path.starts_with('/')) url.path.insert(0, "/");
  auto authority = parse_url_authority(host, scheme == "http" ? 80 : 443);
  if (!authority) return std::nullopt;
  url.host = std::move(authority->host);
  url.port = authority->port;
  return url;
}

std::string ProviderRequest::to_http() const {
  // Kubernetes serves its keys only as application/jwk-set+json.
  const char* const accepted =
      form.empty() ? "application/json, application/jwk-set+json, */*" : "application/json";
  std::string text = (form.empty() ? "GET " : "POST ") + url.path +
                     " HTTP/1.1\r\nHost: " + host_and_port(url) +
                     "\r\nUser-Agent: moldau\r\nAccept: " + accepted + "\r\nConnection: close\r\n";
  if (!authorization.empty()) text += "Authorization: " + authorization.reveal() + "\r\n";
  if (!form.empty()) {
    text += "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: " +
            std::to_string(form.size()) + "\r\n";
  }
  return text + "\r\n" + form;
}

std::expected<ProviderRequest, std::string> ProviderRequest::redirected(
    std::string_view location) const {
  using Scheme = ProviderUrl::Scheme;
  auto target = parse_provider_url(absolute_location(url, location));
  if (location.empty() || !target || target->scheme == Scheme::kFile) {
    return std::unexpected("it redirects, but not to an https: or http: URL");
  }
  if (url.scheme == Scheme::kHttps && target->scheme == Scheme::kHttp) {
    return std::unexpected("it redirects to " + target->to_string() + ", which has no TLS");
  }
  ProviderRequest next = *this;
  next.url = std::move(*target);
  if (base::lower(next.url.host) != base::lower(url.host) || next.url.port != url.port) {
    next.authorization = {};
    // ssl.keystore.* and ssl.key.*: the certificate with which this process logs in.
    std::erase_if(next.tls, [](const auto& each) { return each.first.starts_with("ssl.key"); });
  }
  return next;
}

}  // namespace moldau::security
