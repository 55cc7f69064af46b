#:project ../../src/Client
#:property PublishAot=false

using GrainDb.Client;

using var db = new GrainDbClient("http://localhost:8080");
var stock = db.Keyspace<long>("default");
await stock.PutAsync("apples", 10);

await db.TransactAsync(async txn =>
{
    var apples = await txn.GetAsync(stock, "apples");
    await txn.PutAsync(stock, "apples", apples!.Value - 3);
    await txn.PutAsync(stock, "sold", 3);
});
Console.WriteLine((await stock.GetAsync("apples"))?.Value); // prints: 7
