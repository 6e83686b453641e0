package main

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"holdfast/cluster/movein"
	"holdfast/cluster/movein/export"
	"holdfast/internal/base/cli"
)

// exitChangedValues is the exit status of an import that has ended with other rows than the dump has.
const exitChangedValues = 3

const loginUsage = "The option file `LOGIN` has the host of the old server, and a user with all privileges, in its section [client]."

// importCommand defines "holdfast-cluster import", which loads a dump of a standalone server.
func importCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "import [OPTION...] FILE",
		Short: "load a dump of a standalone server into the cluster",
		Long: `Loads a file of SQL statements into the cluster: a dump of holdfast-cluster
dump, mariadb-dump or mysqldump, an export of phpMyAdmin, or a schema script.
Run it on one node whose server is synced; Galera replicates the data to the
other nodes. FILE may be compressed with gzip, bzip2, xz or zstd, and "-" is
standard input. The statements run as root of the server, so import only a file
that you trust.

Tables of MyISAM, Aria and other engines become InnoDB. The databases mysql, sys
and performance_schema are skipped. So are the accounts of the cluster (root,
mysql and mariadb.sys at localhost, and debian-sys-maint), locks, transactions,
and statements for replication. root stays the administrator of the roles that
it has created on the old server.

The whole file is checked before the first write; a pipe is stored in $TMPDIR or
/var/tmp for this. If the result would be wrong or incomplete, the command lists
each LOSS with its remedy, and imports nothing without --accept-loss. Examples
are a cut dump, a table or an account that cannot be imported, a missing
DEFINER, and an unknown collation. At the end the command names tables without a
primary key, and events.

A statement may be as long as max_allowed_packet; one that does not change rows,
at most 8 MiB.

The exit status is 0 if the cluster has all of the dump, except for the losses
that --accept-loss has accepted. It is 1 after a refusal, or after an error; the
import then stops, and does not undo its writes. It is 2 for a wrong command
line, and 3 if the import has ended, but the server has changed values.`,
		Example: `  holdfast-cluster dump --login /root/old-server.cnf old.sql
  holdfast-cluster import --dry-run old.sql
  holdfast-cluster import old.sql
  holdfast-cluster import --database shop export.sql.gz`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return cli.Usagef("import takes one FILE, or - for standard input; see %s --help", c.CommandPath())
			}
			return nil
		},
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
	}
	var o movein.Options
	var format string
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "Only check the dump, and report what an import would convert and skip. Without a synced server, the check is partial, and the exit status is 1.")
	c.Flags().BoolVar(&o.AcceptLoss, "accept-loss", false, "Import although the result is wrong or incomplete, and list the losses.")
	c.Flags().BoolVar(&o.Replace, "replace", false, "Overwrite the tables and accounts that the cluster and the dump both have. Other tables stay.")
	c.Flags().StringVar(&o.Database, "database", "", "Import into the database `NAME`, if the dump names none.")
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := movein.CheckDatabase(o.Database); c.Flags().Changed("database") && err != nil {
			return cli.Usagef("--database: %w", err)
		}
		o.Path, o.Stdin, o.Progress = args[0], c.InOrStdin(), c.ErrOrStderr()
		result, err := movein.Import(c.Context(), o)
		isChanged := errors.Is(err, movein.ErrChangedValues)
		if isChanged {
			err = &cli.Failure{Status: exitChangedValues, Err: err}
		}
		switch {
		case format == "json": // also after an error, because the cluster may have changed
			return cmp.Or(err, cli.PrintJSON(c.OutOrStdout(), result))
		case err == nil || isChanged || errors.Is(err, movein.ErrUnchecked):
			result.Print(c.OutOrStdout())
		case errors.Is(err, movein.ErrLoss):
			result.PrintLosses(c.ErrOrStderr())
		}
		return err
	}
	return c
}

// dumpCommand defines "holdfast-cluster dump", which makes the dump for an import.
func dumpCommand() *cobra.Command {
	c := &cobra.Command{
		Use:   "dump --login LOGIN [OPTION...] FILE [DATABASE...]",
		Short: "dump an old server exactly, for import",
		Long: `Writes the accounts and the named databases of an old MariaDB server into FILE,
which only its owner can read. Without a DATABASE it writes all databases, and
"-" as FILE is standard output. The server accepts no writes meanwhile.

With --follow, the server writes on, and the cluster can follow it after the
import. Only the writers of tables that are not InnoDB wait, while these are
read. Such a dump has all databases, and no events; the switch creates them.

The command runs mariadb-dump, and adds what that program loses: all digits of
FLOAT values, the history of system-versioned tables, characters of four bytes
in labels and defaults, roles without an administrator, and grants to PUBLIC.

The exit status is 0 after a complete dump, 1 after an error, and 2 for a wrong
command line. After an error, FILE is as it was.`,
		Example: `  holdfast-cluster dump --login /root/old-server.cnf old.sql
  holdfast-cluster dump --login /root/old-server.cnf --follow old.sql
  holdfast-cluster dump --login old-server.cnf - shop blog | zstd >old.sql.zst`,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return cli.Usagef("dump needs a FILE, or - for standard output; see %s --help", c.CommandPath())
			}
			return nil
		},
		ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
	}
	var old export.Server
	var format string
	c.Flags().StringVar(&old.Login, "login", "", loginUsage)
	c.Flags().BoolVar(&old.IsFollowed, "follow", false, "Let the server write on, and store the position from which the cluster can follow it.")
	cli.AddOutput(c.Flags(), &format, "The format of the output.")
	c.RunE = func(c *cobra.Command, args []string) error {
		switch {
		case old.Login == "":
			return cli.Usagef("dump needs --login with the option file for the old server; see %s --help", c.CommandPath())
		case old.IsFollowed && len(args) > 1:
			return cli.Usagef("--follow takes no DATABASE, because the switch ends all writes of the old server; dump all, and drop the others after the switch")
		case args[0] == "-" && format == "json":
			return cli.Usagef("the dump and --output json cannot share standard output; give a FILE")
		case args[0] == "-":
			return old.Dump(c.Context(), args[1:], c.OutOrStdout())
		}
		result, err := old.DumpToFile(c.Context(), args[1:], args[0], c.ErrOrStderr())
		if err != nil {
			return err
		}
		if format == "json" {
			return cli.PrintJSON(c.OutOrStdout(), result)
		}
		fmt.Fprintf(c.OutOrStdout(), "dumped %d bytes into %s\n", result.Bytes, result.File)
		return nil
	}
	return c
}
