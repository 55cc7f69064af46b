using System.Diagnostics;
using System.Globalization;
using GrainDb.Engine.Backups;
using GrainDb.Engine.Control;
using GrainDb.Engine.Eventual;
using GrainDb.Engine.Jobs.Failover;
using GrainDb.Engine.Leases;
using GrainDb.Engine.Participants;
using GrainDb.Engine.Queries;
using GrainDb.Engine.Ranges;
using GrainDb.Engine.Replication;
using GrainDb.Engine.Routing;
using GrainDb.Engine.Runs;
using GrainDb.Engine.State;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Time;
using GrainDb.Engine.Transactions;
using GrainDb.Engine.Wal.Journals;
using GrainDb.Interfaces.Eventual;
using GrainDb.Simulation.Backups;
using GrainDb.Simulation.Claims;
using GrainDb.Simulation.Cluster;
using GrainDb.Simulation.Control;
using GrainDb.Simulation.Eventual;
using GrainDb.Simulation.Leases;
using GrainDb.Simulation.Merges;
using GrainDb.Simulation.Queries;
using GrainDb.Simulation.Requests;
using Trace = GrainDb.Simulation.Core.Trace;

namespace GrainDb.Simulation.CommandLine;

/// <summary>Many seeds, or one with its trace.</summary>
internal static class Commands
{
    private const string Usage = """
        usage: GrainDb.Simulation --seeds N [--from S] [--variant X] [--scenario X] [--transactions | --no-transactions]
                                  [--splits | --no-splits] [--moves | --no-moves] [--regions] [--keep-going]
                                  [--tiny | --no-tiny] [--histories | --no-histories] [--expiries | --no-expiries]
               GrainDb.Simulation --seed S [--variant X] [--scenario X] [--transactions | --no-transactions]
                                  [--splits | --no-splits] [--moves | --no-moves] [--regions] [--trace]
                                  [--tiny | --no-tiny] [--histories | --no-histories] [--expiries | --no-expiries]
               GrainDb.Simulation --large NODES RANGES
               GrainDb.Simulation (--control | --requests | --leases | --queries | --deletions | --merges | --claims
                                  | --backups)
                                  (--seeds N [--from S] | --seed S [--trace]) [--variant X]
               GrainDb.Simulation --eventual (--seeds N [--from S] [--keep-going] | --seed S [--trace])
                                  [--variant X] [--scenario X] [--policy X] [--tiny | --no-tiny]

          --seeds N     runs N seeds on all cores; stops at the first that breaks a promise
          --from S      the first of them (1)
          --keep-going  runs them all
          --seed S      runs one seed
          --trace       and says everything that happens
          --scenario X  only that scenario, see Scenario (None: only chance)
          --variant X   has the machines make a deliberate error (not in Release builds), see ReplicationFaults,
                        TransactionFaults, CoordinatorFaults, SplittingFaults and WriteIdFaults
          --large       prints what a cluster of at least four nodes costs, idle and after the loss of a node
          --control     of the control plane; variants: see ControlFaults and FailoverFaults
          --requests    of clients on such nodes; variants: see RoutingFaults, CoordinatorFaults and ParticipantFaults
          --steps       of services that commit steps of sagas; variants: see ParticipantFaults and CoordinatorFaults
          --leases      of many holders of leases; variants: see LeaseFaults
          --queries     of queries and indexes under writers; variants: see IndexFaults
          --deletions   the same beside deletions of intervals; variants: see DeletionFaults
          --merges      of a sliding window, whose empty ranges go; variants: see MergingFaults
          --claims      of unequal callers on busy keys; variants: see TransactionFaults and CoordinatorFaults
          --backups     of backups, pruning and restores; variants: see BackupFaults
          --eventual    of eventual keyspaces; variants: see EventualFaults, scenarios: see EventualScenario,
                        policies: see ConflictPolicy
          --transactions     every run has clients that work in transactions; --no-transactions: none has
          --splits           in every run that follows no scenario ranges are split; --no-splits: in none
          --moves            in every run that follows no scenario nodes join and are drained; --no-moves: in none
          --tiny             every run has tiny bounds; --no-tiny: none has. With --variant none has, unless you say so
          --expiries         in every run a feed follows keys that expire; --no-expiries: in none
          --histories        in every run a client reads histories; --no-histories: in none. Likewise with --variant
          --regions          three regions with readers, delays and cuts between them; no scenario, joins or drains
          --tiny-memory      in every run that follows no scenario nodes get tiny memory budgets
          --on-disk          in every run nodes flush to tiny sorted runs; --in-memory: in none. Variants: RunFaults
          --volumes          in every run volumes go away, and blocks are spoiled; no scenario. Variants: JournalFaults
          --deactivations    in every run nodes end leaderships and unload replicas at random; no scenario
          --windows          in every run disks refuse to rename and delete files in use; --no-windows: in none
        """;

    /// <returns>Exit code: 0 when no promise was broken, 1 when one was, 2 when the arguments are wrong.</returns>
    public static int Execute(string[] arguments, TextWriter output, TextWriter errors)
    {
        if (arguments is ["--large", var size, var parts])
        {
            if (
                !int.TryParse(size, CultureInfo.InvariantCulture, out var nodes)
                || !int.TryParse(parts, CultureInfo.InvariantCulture, out var ranges)
                || nodes < 4
            )
                return Wrong(errors);
            output.WriteLine(LargeRun.One(nodes, ranges, Trace.None));
            return 0;
        }

        int? seed = null;
        int? seeds = null;
        EventualScenario? scenario = null;
        ConflictPolicy? policy = null;
        var from = 1;
        var options = RunOptions.Any;
        var (isTracing, keepsGoing, isEventual) = (false, false, false);
        Func<int, Trace, string?>? control = null;
        string? variant = null;
        for (var i = 0; i < arguments.Length; i++)
        {
            var next = i + 1 < arguments.Length ? arguments[i + 1] : "";
            var isRight = arguments[i] switch
            {
                "--seed" => TryNumber(next, number => seed = number, ref i),
                "--seeds" => TryNumber(next, number => seeds = number, ref i),
                "--from" => TryNumber(next, number => from = number, ref i),
                "--variant" => next.Length > 0 && TakeVariant(next) && i++ >= 0,
                "--control" => (control = ControlRun.One) is not null,
                "--requests" => (control = RequestRun.One) is not null,
                "--leases" => (control = (each, trace) => LeaseRun.One(each, trace).Violation) is not null,
                "--queries" => (control = (each, trace) => QueryRun.One(each, trace).Violation) is not null,
                "--deletions" => (control = (each, trace) => QueryRun.One(each, trace, withDeletions: true).Violation)
                    is not null,
                "--merges" => (control = (each, trace) => WindowRun.One(each, trace).Violation) is not null,
                "--steps" => (control = Steps.StepRun.One) is not null,
                "--claims" => (control = ClaimRun.One) is not null,
                "--backups" => (control = (each, trace) => BackupRun.One(each, trace).Violation) is not null,
                "--eventual" => isEventual = true,
                "--scenario" when arguments.Contains("--eventual") => Enum.TryParse<EventualScenario>(
                    next,
                    out var named
                )
                    && (scenario = named) is not null
                    && i++ >= 0,
                "--policy" => Enum.TryParse<ConflictPolicy>(next, out var decided)
                    && (policy = decided) is not null
                    && i++ >= 0,
                "--scenario" => Enum.TryParse<Scenario>(next, out var strong)
                    && Take(options with { Scenario = strong })
                    && i++ >= 0,
                "--transactions" => Take(options with { Transactions = true }),
                "--no-transactions" => Take(options with { Transactions = false }),
                "--splits" => Take(options with { Splits = true }),
                "--no-splits" => Take(options with { Splits = false }),
                "--moves" => Take(options with { Moves = true }),
                "--no-moves" => Take(options with { Moves = false }),
                "--tiny" => Take(options with { TinyBounds = true }),
                "--no-tiny" => Take(options with { TinyBounds = false }),
                "--expiries" => Take(options with { Expiries = true }),
                "--no-expiries" => Take(options with { Expiries = false }),
                "--histories" => Take(options with { Histories = true }),
                "--no-histories" => Take(options with { Histories = false }),
                "--regions" => Take(options with { Regions = true }),
                "--tiny-memory" => Take(options with { TinyMemory = true }),
                "--volumes" => Take(options with { Volumes = true, Scenario = Scenario.None }),
                "--deactivations" => Take(options with { Deactivations = true, Scenario = Scenario.None }),
                "--windows" => Take(options with { Windows = true }),
                "--no-windows" => Take(options with { Windows = false }),
                "--on-disk" => Take(options with { OnDisk = true }),
                "--in-memory" => Take(options with { OnDisk = false }),
                "--trace" => isTracing = true,
                "--keep-going" => keepsGoing = true,
                _ => false,
            };
            if (!isRight)
                return Wrong(errors);
        }

        Type[] lists =
            control is not null
                ?
                [
                    typeof(AttemptFaults),
                    typeof(BackupFaults),
                    typeof(ControlFaults),
                    typeof(FailoverFaults),
                    typeof(ParticipantFaults),
                    typeof(RoutingFaults),
                    typeof(CoordinatorFaults),
                    typeof(TransactionFaults),
                    typeof(LeaseFaults),
                    typeof(IndexFaults),
                    typeof(DeletionFaults),
                    typeof(MergingFaults),
                    typeof(ReplicationFaults),
                    typeof(StorageFaults),
                ]
            : isEventual
                ? [typeof(AttemptFaults), typeof(EventualFaults), typeof(IdempotencyFaults), typeof(JournalFaults)]
            :
            [
                typeof(ReplicationFaults),
                typeof(TransactionFaults),
                typeof(CoordinatorFaults),
                typeof(SplittingFaults),
                typeof(RunFaults),
                typeof(JournalFaults),
                typeof(StorageFaults),
                typeof(WriteIdFaults),
                typeof(IdempotencyFaults),
            ];
        var list = Array.Find(lists, each => DeliberateErrors.NamesIn(each).Contains(variant));
        if (list is null && variant is not null)
            return Wrong(errors);
        if (list is not null && DeliberateErrors.WhyNone is { } reason)
        {
            errors.WriteLine(reason);
            return 2;
        }

        using var error = list is null ? null : DeliberateErrors.Make(list, variant);
        if (control is not null)
            return
                (seed is null) == (seeds is null)
                || (isTracing && seed is null)
                || isEventual
                || options != RunOptions.Any
                ? Wrong(errors)
                : ControlCommands.Execute(
                    control,
                    seed ?? from,
                    seeds ?? 1,
                    isTracing ? new Trace(output) : Trace.None,
                    output
                );
        if (isEventual)
        {
            var isTiny = (list is null ? options : options.Plain()).TinyBounds;
            return (seed is null) == (seeds is null) || options with { TinyBounds = null } != RunOptions.Any
                ? Wrong(errors)
                : EventualCommands.Execute(
                    seed ?? from,
                    seeds,
                    scenario,
                    policy,
                    isTiny,
                    isTracing,
                    keepsGoing,
                    output
                );
        }

        if (scenario is not null || policy is not null)
            return Wrong(errors);
        if (list is not null)
        {
            options = options.Plain();
            options =
                list == typeof(SplittingFaults)
                    ? options with
                    {
                        Splits = true,
                    }
                    : options with
                    {
                        Transactions = options.Transactions
                            ?? (list != typeof(ReplicationFaults) && list != typeof(WriteIdFaults)),
                    };
        }

        return (seed, seeds) switch
        {
            ({ } one, null) => One(one, options, isTracing, output),
            (null, { } many) when !isTracing => Many(from, many, options, keepsGoing, output),
            _ => Wrong(errors),
        };

        bool TakeVariant(string name)
        {
            variant = name;
            return true;
        }

        bool Take(RunOptions changed)
        {
            options = changed;
            return true;
        }
    }

    private static bool TryNumber(string text, Action<int> use, ref int position)
    {
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            return false;
        use(number);
        position++;
        return true;
    }

    private static int Wrong(TextWriter errors)
    {
        errors.WriteLine(Usage);
        return 2;
    }

    private static int One(int seed, RunOptions options, bool isTracing, TextWriter output)
    {
        var result = Run.One(seed, options, isTracing ? new Trace(output) : Trace.None);
        output.WriteLine(
            $"seed {seed}: {result.Operations} operations, {result.Succeeded} succeeded, "
                + $"{result.Transactions} transactions, {result.Committed} committed, {result.Epochs} leaders, "
                + $"{result.Splits} splits, {result.Moves} steps of moves, {result.Events} events"
        );
        foreach (var violation in result.Violations)
            output.WriteLine($"VIOLATION seed {seed}: {violation}");
        return result.Violations.Count == 0 ? 0 : 1;
    }

    private static int Many(int from, int many, RunOptions options, bool keepsGoing, TextWriter output)
    {
        var watch = Stopwatch.StartNew();
        var summary = Seeds.Run(from, many, options, keepsGoing, result =>
        {
            foreach (var violation in result.Violations)
                output.WriteLine($"VIOLATION seed {result.Seed}: {violation}");
        });
        output.WriteLine(
            $"{summary.Runs} seeds in {watch.Elapsed.TotalSeconds:F0} s: {summary.Failed.Count} broke a promise; "
                + $"{summary.Operations} operations, {summary.Succeeded} succeeded, "
                + $"{summary.Transactions} transactions, {summary.Committed} committed, "
                + $"{summary.Epochs} leaders, {summary.Splits} splits, {summary.Moves} steps of moves, "
                + $"{(options.Regions ? $"{summary.ReadsAtReaders} reads at readers, " : "")}{summary.Events} events"
        );
        if (summary.Failed.Count > 0)
            output.WriteLine($"seeds: {string.Join(' ', summary.Failed.Order())}");
        return summary.Failed.Count == 0 ? 0 : 1;
    }
}
