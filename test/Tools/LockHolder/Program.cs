using System.Globalization;
using GrainDb.Client;
using GrainDb.LockHolder;

// One of the processes of test/Faults that compete for a lock. It runs until it is killed.
if (args is not [var connection, var keyspace, var name, var ttl])
{
    Console.Error.WriteLine("usage: GrainDb.LockHolder CONNECTION KEYSPACE NAME TTL");
    return 2;
}

using var db = new GrainDbClient(connection);
var holder = new Holder(db, keyspace, name, TimeSpan.Parse(ttl, CultureInfo.InvariantCulture));
while (true)
{
    try
    {
        await holder.TakeTurnAsync();
    }
    catch (GrainDbException exception)
    {
        Console.Error.WriteLine(exception.Message);
    }
}
