using System.Globalization;
using GrainDb.Client;

// The application that test/Delivery runs in a pod of Kubernetes. `write` runs until it is killed, and prints how each
// write has ended. It repeats no call, so every failure that the client lets through is seen. `list` prints the keys.
const int Writers = 4;

if (args is not [var verb and ("write" or "list"), var connection, var prefix])
{
    Console.Error.WriteLine("usage: GrainDb.PodWriter write|list CONNECTION PREFIX");
    return 2;
}

using var db = new GrainDbClient(connection);
var keyspace = db.Keyspace<string>("default");
var count = 0;

if (verb == "write")
{
    // An exception that the client must never throw ends the process at once.
    await await Task.WhenAny(Enumerable.Range(0, Writers).Select(_ => WriteAsync()));
    return 1;
}

await foreach (var entry in keyspace.ScanAsync())
    Console.WriteLine(entry.Value);
return 0;

async Task WriteAsync()
{
    using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
    while (await pace.WaitForNextTickAsync())
    {
        var key = string.Create(CultureInfo.InvariantCulture, $"{prefix}-{Interlocked.Increment(ref count)}");
        try
        {
            await keyspace.PutAsync(key, key);
            Console.WriteLine($"acknowledged {key}");
            if ((await keyspace.GetAsync(key))?.Value != key)
                Console.WriteLine($"missing {key}");
        }
        catch (GrainDbException exception)
        {
            Console.WriteLine($"failed {key} {exception.Code} {exception.Outcome}: {exception.Detail}");
        }
    }
}
