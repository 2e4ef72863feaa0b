#include "tools/cli/arguments.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <span>
#include <string_view>

#include "broker/config/value.h"
#include "tools/cli/help_text.h"

namespace braid::broker {
namespace {

/// The name in "--name", "--name=VALUE", "-n" or "-nVALUE". Empty if the word is not an option.
std::string option_name_in(const std::string& word) {
  if (word.starts_with("--")) return word.substr(0, word.find('='));
  return word.starts_with('-') ? word.substr(0, 2) : "";
}

bool is_movable_option(std::string_view name) {
  return std::ranges::count(split_list(kBootstrapOptionNames), name) > 0 || name == "--command-config" ||
         name == "--timeout" || name == "-o" || name == "--format";
}

const CLI::Option* find_visible_option(const CLI::App& command, const std::string& name) {
  for (const CLI::Option* const option : visible_options(command))
    if (!name.empty() && option->check_name(name)) return option;
  return nullptr;
}

bool names_an_argument(const CLI::App& command, const std::string& name) {
  if (name == "--topic" || name == "-t") return find_visible_option(command, "TOPIC") != nullptr;
  return (name == "--group" || name == "-g") && find_visible_option(command, "GROUP") != nullptr;
}

/// A format string follows `-f` in kcat, and `--format` in rpk. No topic and no output format has a percent sign.
void rename_format_options(const CLI::App& command, std::vector<std::string>& words) {
  const std::string own = "--format-string";
  if (find_visible_option(command, own) == nullptr) return;
  for (std::size_t i = 0; i < words.size() && words[i] != "--"; ++i) {
    const std::string name = option_name_in(words[i]);
    const CLI::Option* const option = find_visible_option(command, name);
    const bool is_alone = words[i] == name && i + 1 < words.size();
    const bool has_format = is_alone && words[i + 1].find('%') != std::string::npos &&
                            find_visible_option(command, option_name_in(words[i + 1])) == nullptr;
    if ((name == "-f" || name == "--format") && has_format) {
      words[i++] = own;
    } else if (name == "--format" && words[i].find('%') != std::string::npos) {
      words[i].replace(0, name.size(), own);
    } else if (is_alone && option != nullptr && option->get_items_expected_min() > 0) {
      ++i;  // its value
    }
  }
}

void append_subcommand_words(const CLI::App& command, std::span<const std::string> words,
                             std::vector<std::string>& result) {
  bool is_value = false;
  bool options_ended = false;
  for (const std::string& word : words) {
    options_ended = options_ended || (word == "--" && !is_value);
    const std::string name = is_value || options_ended ? "" : option_name_in(word);
    const CLI::Option* const option = find_visible_option(command, name);
    is_value = option != nullptr && word == name && option->get_items_expected_min() > 0;
    if (option != nullptr || !names_an_argument(command, name) || (name.size() == 2 && word != name)) {
      result.push_back(word);
    } else if (word != name) {
      result.push_back(word.substr(name.size() + 1));
    }
  }
}

}  // namespace

std::vector<std::string> normalize_arguments(const CLI::App& app, const std::vector<std::string>& words) {
  std::vector<std::string> result;
  std::vector<std::string> moved;
  const CLI::App* command = &app;
  std::size_t next = 0;
  while (next < words.size() && !subcommands_of(*command).empty()) {
    const std::string& word = words[next];
    const auto subcommands = subcommands_of(*command);
    const std::string name = option_name_in(word);
    if (const auto found = std::ranges::find(subcommands, word, &CLI::App::get_name); found != subcommands.end()) {
      command = *found;
      result.push_back(words[next++]);
    } else if (is_movable_option(name)) {
      moved.push_back(words[next++]);
      if (word == name && next < words.size()) moved.push_back(words[next++]);
    } else {
      result.push_back(words[next++]);
    }
  }
  // Without a subcommand, the parser lists the subcommands, and the options do not matter.
  if (!subcommands_of(*command).empty()) return result;
  result.insert(result.end(), moved.begin(), moved.end());
  append_subcommand_words(*command, std::span(words).subspan(next), result);
  rename_format_options(*command, result);
  return result;
}

}  // namespace braid::broker
