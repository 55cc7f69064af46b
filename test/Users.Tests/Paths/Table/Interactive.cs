using GrainDb.Client;

namespace GrainDb.Paths.Tests.Table;

/// <summary>Runs a delegate in an interactive transaction. Gives what it returns.</summary>
public sealed record Interactive(Func<Calls, Task<string>> Work) : Operation, IInClient
{
    /// <summary>A delegate that awaits nothing.</summary>
    public static Interactive Hasty(Action<Calls> work) =>
        new(txn =>
        {
            work(txn);
            return Task.FromResult("");
        });

    public Task<string> RunAsync(GrainDbClient db, Scope scope)
    {
        var (numbers, bytes, attempt) = (db.Keyspace<int>(Keyspace), db.Keyspace(Keyspace), 0);
        return db.TransactAsync(
            txn =>
                Work(
                    new()
                    {
                        Attempt = ++attempt,
                        Put = (key, value) => txn.PutAsync(numbers, scope[key], value, cancellationToken: Ending),
                        PutBytes = (key, value, ttl) => txn.PutAsync(bytes, scope[key], value, ttl, Ending),
                        PutOutside = (key, value) =>
                            Outside.RunAsync(() => numbers.PutAsync(scope[key], value, cancellationToken: Ending)),
                        Delete = key => txn.DeleteAsync(numbers, scope[key], Ending),
                        Get = async key => (await txn.GetAsync(numbers, scope[key], Ending))?.Value,
                        Scan = async () =>
                            await txn.ScanAsync(numbers, KeyRange.Prefix(scope[""]))
                                .Select(entry => entry.Value)
                                .ToListAsync(Ending),
                    }
                ),
            new() { RetryFor = Hanging.Limit },
            Ending
        );
    }
}

/// <summary>The calls of a transaction, on numbers.</summary>
public sealed class Calls
{
    /// <summary>From 1.</summary>
    public required int Attempt { get; init; }

    public required Func<string, int, Task> Put { get; init; }

    public required Func<string, byte[], TimeSpan?, Task> PutBytes { get; init; }

    /// <summary>A write of somebody else.</summary>
    public required Func<string, int, Task> PutOutside { get; init; }

    public required Func<string, Task> Delete { get; init; }

    public required Func<string, Task<int?>> Get { get; init; }

    public required Func<Task<List<int>>> Scan { get; init; }
}
