// moldau completion: scripts with which shells complete our commands.
#include "cmd/moldau/usage/completion.h"

#include <iostream>
#include <memory>

#include "client/admin.h"
#include "client/group_admin.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/usage/complete.h"
#include "config/table.h"

namespace moldau::cmd {
namespace {

constexpr std::string_view kBash =
    R"(# moldau completion bash: put `source <(moldau completion bash)` into ~/.bashrc
_moldau() {
  local line=$COMP_LINE word whole i
  local -a words=()
  COMPREPLY=()
  # bash cuts host:port and key=value into several words, and replaces the last.
  for ((i = 0; i <= COMP_CWORD; ++i)); do
    word=${COMP_WORDS[i]}
    if ((i == 0)) || [[ $line == [[:space:]]* ]]; then
      words+=("$word")
    else
      words[${#words[@]} - 1]+=$word
    fi
    line=${line#"${line%%[![:space:]]*}"}
    line=${line#"$word"}
  done
  whole=${words[${#words[@]} - 1]}
  while IFS=$'\t' read -r word _; do
    [[ $whole == "${COMP_WORDS[COMP_CWORD]}" ]] || word=${word#"${whole%"${whole##*[:=]}"}"}
    [[ -z $word ]] || printf -v word %q "$word"
    [[ -z $word ]] || COMPREPLY+=("$word")
  done < <("${words[0]}" __complete "${words[@]:1}" 2>/dev/null)
  [[ ${#COMPREPLY[@]} -ne 1 || ${COMPREPLY[0]} != *= ]] || compopt -o nospace
}
complete -o default -F _moldau moldau
)";

constexpr std::string_view kZsh = R"(#compdef moldau
# moldau completion zsh: put `source <(moldau completion zsh)` behind compinit in ~/.zshrc
_moldau() {
  local line word
  local -a found keys
  for line in "${(@f)$("${words[1]}" __complete "${(@)words[2,CURRENT]}" 2>/dev/null)}"; do
    [[ -n $line ]] || continue
    word=${line%%$'\t'*}
    line=${word//:/\\:}:${line#*$'\t'}
    if [[ $word == *= ]]; then keys+=("$line"); else found+=("$line"); fi
  done
  # The value follows a key at once.
  if (( ${#keys} )); then _describe moldau keys -S ''; fi
  if (( ${#found} )); then _describe moldau found; fi
  if (( ${#keys} + ${#found} == 0 )); then
    compset -P '--*='
    _files
  fi
}
compdef _moldau moldau
)";

constexpr std::string_view kFish =
    R"(# moldau completion fish: moldau completion fish >~/.config/fish/completions/moldau.fish
function __moldau_complete
  set -l words (commandline -opc)
  set -l found ($words[1] __complete $words[2..-1] (commandline -ct) 2>/dev/null)
  if test (count $found) -gt 0
    printf '%s\n' $found
  else
    __fish_complete_path (commandline -ct)
  end
end
complete -c moldau -f -a '(__moldau_complete)'
)";

// Somebody waits with a finger on the key.
constexpr double kNamesSeconds = 1;

struct NamesWanted {
  ClientOptions client;
  std::string kind;
  Completion completion;
};

// bash shows what it is given, the others choose for themselves.
void print_fitting(const Completion& completion, const std::string& word, std::string_view help) {
  // A shell would put the control characters of a name on the command line.
  if (!word.starts_with(completion.begun) || printable(word) != word) return;
  std::cout << completion.option << word << "\t" << help << "\n";
}

rt::Task<int> print_names(client::Cluster& cluster, const NamesWanted& wanted) {
  if (wanted.kind == "topic") {
    const auto topics = co_await client::Admin(cluster).list_topics();
    if (!topics) co_return kExitFailed;
    for (const auto& topic : *topics) print_fitting(wanted.completion, topic.name.value(), "");
  } else if (wanted.kind == "group") {
    const auto groups = co_await client::GroupAdmin(cluster).list();
    if (!groups) co_return kExitFailed;
    for (const auto& group : *groups) {
      print_fitting(wanted.completion, group.id.value(), group.state);
    }
  } else if (wanted.kind == "broker" || wanted.kind == "logger") {
    const auto seen = co_await cluster.refresh(std::nullopt, cluster.default_deadline());
    if (!seen) co_return kExitFailed;
    if (wanted.kind == "broker") print_fitting(wanted.completion, "all", "All brokers");
    for (const auto& broker : cluster.brokers()) {
      print_fitting(wanted.completion, std::to_string(broker.id.value()),
                    broker.endpoint.to_string());
    }
  }
  co_return kExitDone;
}

// The cluster is the one that the other words name. Whatever goes wrong there is no message: it
// would land in the line that is being typed.
void add_names(const std::string& kind, const std::vector<std::string>& words,
               const Completion& completion) {
  NamesWanted wanted{.kind = kind, .completion = completion};
  CLI::App options;
  options.allow_extras();
  wanted.client.add_to(options);
  std::vector<std::string> reversed(words.rbegin(), words.rend());
  try {
    options.parse(reversed);
  } catch (const CLI::ParseError&) {
    return;
  }
  wanted.client.timeout_seconds = kNamesSeconds;
  static_cast<void>(with_cluster(wanted, &print_names));
}

void add_keys(const std::string& kind, const std::string& end, const Completion& completion) {
  const config::Scope scope = kind == "topic"            ? config::Scope::kTopic
                              : kind == "group"          ? config::Scope::kGroup
                              : kind == "client-metrics" ? config::Scope::kClientMetrics
                                                         : config::Scope::kBroker;
  for (const config::Key& key : config::keys(scope)) {
    if (key.suggested()) print_fitting(completion, std::string(key.name) + end, key.doc);
  }
}

}  // namespace

int print_candidates(const CLI::App& app, const std::vector<std::string>& words) {
  const Completion completion = complete(app, words);
  for (const Candidate& candidate : completion.candidates) {
    std::cout << candidate.word << "\t" << candidate.help << "\n";
  }
  const std::string first = completion.before.empty() ? "" : completion.before[0];
  if (completion.names == "key") add_keys(first, "", completion);
  if (completion.names == "setting") add_keys(first, "=", completion);
  if (completion.names == "topic setting") add_keys("topic", "=", completion);
  const bool by_kind = completion.names == "config";  // config set KIND NAME
  const std::string kind = by_kind ? first : completion.names;
  if (kind == "topic" || kind == "group" || kind == "broker" || kind == "logger") {
    add_names(kind, words, completion);
  }
  return kExitDone;
}

void add_completion(CLI::App& app, Action& action) {
  auto shell = std::make_shared<std::string>();
  CLI::App* command = app.add_subcommand("completion", "Complete words in bash, zsh and fish");
  command->add_option("shell", *shell, "The shell")
      ->required()
      ->check(CLI::IsMember({"bash", "zsh", "fish"}));
  command->callback([shell, &action] {
    action = [shell] {
      std::cout << (*shell == "bash" ? kBash : *shell == "zsh" ? kZsh : kFish);
      return kExitDone;
    };
  });
  command->footer(
      "Examples:\n"
      "  source <(moldau completion bash)\n"
      "  moldau completion fish >~/.config/fish/completions/moldau.fish");
}

}  // namespace moldau::cmd
