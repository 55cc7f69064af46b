using GrainDb.Server;
using GrainDb.Shop;

var builder = WebApplication.CreateBuilder(args);
if (builder.Configuration.GetValue<bool>("HasNode"))
{
    builder.UseOrleans(silo =>
        silo.UseLocalhostClustering(builder.Configuration.GetValue<int>("SiloPort"), gatewayPort: 0)
            .AddGrainDb(builder.Configuration.GetSection("GrainDb").Bind)
            .AddReservations()
    );
}
else
{
    builder.Services.AddGrainDbClient("graindb");
}

builder.Services.AddSingleton<Store>();

var app = builder.Build();
app.UseFileServer();

app.MapPost("/stock/{item}", async (Store store, string item, int add) =>
    add > 0 ? Results.Ok(await store.RestockAsync(item, add)) : Results.BadRequest("add must be at least 1")
);

app.MapGet("/stock", (Store store, HttpContext context) =>
{
    // The stream has no end, and the shop must not wait for one when it stops.
    context.Response.RegisterForDispose(app.Lifetime.ApplicationStopping.Register(context.Abort));
    return TypedResults.ServerSentEvents(store.FollowStockAsync(context.RequestAborted));
});

app.MapPut("/orders/{id}", async (Store store, string id, Order order) => order
        is not { Item.Length: > 0, Quantity: > 0 }
        ? Results.BadRequest("an order needs an item, and a quantity of at least 1")
        : await store.PlaceAsync(id, order) switch
        {
            Placement.Placed => Results.Created((string?)null, order),
            Placement.PlacedBefore => Results.Ok(order),
            Placement.SoldOut => Results.Conflict("sold out"),
            _ => Results.UnprocessableEntity("another order has this id"),
        });

app.MapGet("/orders/{id}", async (Store store, string id) =>
    await store.FindAsync(id) is { } order ? Results.Ok(order) : Results.NotFound()
);

app.MapReservations();

await app.RunAsync();
