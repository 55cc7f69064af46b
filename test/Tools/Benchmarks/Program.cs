using System.Runtime.Loader;
using BenchmarkDotNet.Running;
using GrainDb.Benchmarks.Claims;
using GrainDb.Benchmarks.Client;
using GrainDb.Benchmarks.Grown;
using GrainDb.Benchmarks.Mvcc;
using GrainDb.Benchmarks.Overload;
using GrainDb.Benchmarks.Server;

// The client of an earlier release has a lower version, which only this event may load.
if (Environment.GetEnvironmentVariable("GRAINDB_CLIENT") is { } client)
    AssemblyLoadContext.Default.Resolving += (_, name) =>
        name.Name == "GrainDb.Client" ? new AssemblyLoadContext("released").LoadFromAssemblyPath(client) : null;

// dotnet run -c Release --project test/Tools/Benchmarks -- mvcc-figures
if (args is ["mvcc-figures"])
{
    MvccFigures.Run(1_000_000, Console.Out);
    return 0;
}

// dotnet run -c Release --project test/Tools/Benchmarks -- client-figures http://localhost:8080
if (args is ["client-figures", var endpoint])
{
    await ClientFigures.RunAsync(endpoint, Console.Out);
    return 0;
}

// dotnet run -c Release --project test/Tools/Benchmarks -- lock-figures http://localhost:8080
if (args is ["lock-figures", var endpoints])
{
    await LockFigures.RunAsync(endpoints, turns: 500, Console.Out);
    return 0;
}

// test/Measure/compare-peers.sh runs this.
if (args is ["peer-loads", var keys])
{
    await PeerLoads.RunAsync(int.Parse(keys), Console.In, Console.Out);
    return 0;
}

// test/Measure/compare-transactions.sh runs this.
if (args is ["transaction-loads", var orderCount])
{
    await new TransactionLoads(int.Parse(orderCount)).RunAsync(Console.In, Console.Out);
    return 0;
}

// test/Measure/compare-grown.sh runs this.
if (args is ["grown", var side, var connection, var rows, var chore])
{
    var orders = new GrownOrders(int.Parse(rows));
    if (chore != "application")
        return await new GrownChores(orders).RunAsync(side, connection, chore, Console.Out);
    using var application = new GrownApplication(side, connection, orders);
    await application.RunAsync(Console.In, Console.Out);
    return 0;
}

// test/Measure/measure-bulk.sh runs this.
if (args is ["bulk", var shape, var count, var way, var work])
{
    await BulkWays.RunAsync(shape, int.Parse(count), way, work);
    return 0;
}

// test/Measure/compare-claims.sh runs this.
if (args is ["claim-mixes", var target, var rounds, var seconds, .. var names])
{
    var mixes = new ClaimMixes(names, int.Parse(rounds), TimeSpan.FromSeconds(int.Parse(seconds)), Console.Out);
    return await (target == "silo" ? mixes.RunInSiloAsync() : mixes.RunOnClientAsync(target)) ? 0 : 3;
}

// test/Measure/measure-overload.sh runs these two.
if (args is ["overload", var nodes, var directory])
{
    await OverloadRounds.RunAsync(nodes, directory, Console.In, Console.Out);
    return 0;
}

if (args is ["relay", var firstPort, var firstTarget, var milliseconds])
{
    var roundTrip = TimeSpan.FromMilliseconds(int.Parse(milliseconds));
    await Task.WhenAll(
        Enumerable
            .Range(0, 3)
            .Select(node =>
                DelayingRelay.RunAsync(int.Parse(firstPort) + node, int.Parse(firstTarget) + node, roundTrip)
            )
    );
    return 0;
}

// dotnet run -c Release --project test/Tools/Benchmarks -- grain-figures
if (args is ["grain-figures"])
{
    await GrainFigures.RunAsync(Console.Out);
    return 0;
}

// dotnet run -c Release --project test/Tools/Benchmarks -- --filter '*Ring*'
return BenchmarkSwitcher.FromAssembly(typeof(Program).Assembly).Run(args).Any() ? 0 : 1;
