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

}  // namespace

std::string ProviderUrl::to_string() const {
  if (scheme == Scheme::kFile) return "file:" + path;
  return (scheme == Scheme::kHttps ? "https://" : "http://") + host_and_port(*this) +
         path.substr(0, path.find('?'));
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
  std::string text = (form.empty() ? "GET " : "POST ") + url.path +
                     " HTTP/1.1\r\nHost: " + host_and_port(url) +
                     "\r\nUser-Agent: moldau\r\nAccept: application/json\r\nConnection: close\r\n";
  if (!authorization.empty()) text += "Authorization: " + authorization.reveal() + "\r\n";
  if (!form.empty()) {
    text += "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: " +
            std::to_string(form.size()) + "\r\n";
  }
  return text + "\r\n" + form;
}

}  // namespace moldau::security
