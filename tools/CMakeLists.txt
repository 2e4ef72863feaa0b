# The program braid and the benchmarks. Nothing in the product includes this folder.
find_package(CLI11 REQUIRED)
find_package(fmt REQUIRED)

add_subdirectory(bench)
add_subdirectory(rebalance)

braid_embed(braid_completion_scripts
  kBashCompletion ../packaging/completion/braid.bash
  kZshCompletion ../packaging/completion/braid.zsh
  kFishCompletion ../packaging/completion/braid.fish)

braid_unit(command_line COLD cli cli/admin cli/client cli/cluster)
braid_library(braid_cli FOLDERS cli cli/admin cli/client cli/cluster DEPS braid_broker braid_bench braid_rebalance braid_completion_scripts CLI11::CLI11)
braid_program(braid SOURCES main.cc DEPS braid_cli)
braid_test(cli_test FOLDERS cli/admin DEPS braid_cli)
braid_link_hot_first(braid "requests|commit_log|cleaner|metadata|groups|segments|foundation|copying" braid_broker braid_storage braid_broker_foundation)

set(braid_pch braid_pch_standard)  # these benchmarks do not link Asio
add_subdirectory(bench/storage)
braid_benchmarks(FOLDERS bench/codec DEPS braid_records braid_messages)
