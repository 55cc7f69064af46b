using System.Net;
using Auction;
using GrainDb.Providers;
using Orleans.Configuration;

var builder = WebApplication.CreateBuilder(args);
builder.UseOrleans(silo =>
    silo.UseGrainDbProviders(builder.Configuration.GetConnectionString("graindb")!)
        .ConfigureEndpoints(IPAddress.Loopback, builder.Configuration.GetValue<int>("SiloPort"), gatewayPort: 0)
        // So that you need not wait long after you have killed a silo.
        .Configure<ClusterMembershipOptions>(options => options.ProbeTimeout = TimeSpan.FromSeconds(2))
);

var app = builder.Build();
var grains = app.Services.GetRequiredService<IGrainFactory>();

app.MapPut("/lots/{id}", async (string id, int seconds) =>
    seconds is < 1 or > 86_400
        ? Results.BadRequest("seconds must be from 1 to 86400")
        : Results.Ok(await grains.GetGrain<ILot>(id).OpenAsync(TimeSpan.FromSeconds(seconds)))
);

app.MapPost("/lots/{id}/bids", async (string id, string bidder, int amount) =>
    await grains.GetGrain<ILot>(id).BidAsync(new(bidder, amount)) is { } refusal
        ? Results.Conflict(refusal)
        : Results.Ok("accepted")
);

// The open lots. This activates no grain.
app.MapGet("/lots", (IGrainStateQueries states) =>
    states.Query<ILot, LotState>("lot").Where(lot => !lot.IsClosed).Select(found => found.Id.Key.ToString())
);

app.MapGet("/lots/{id}", (string id) => grains.GetGrain<ILot>(id).GetAsync());

app.MapGet("/lots/{id}/history", (string id, IGrainStateHistory history) =>
    history.ListAsync<LotState>(grains.GetGrain<ILot>(id).GetGrainId(), "lot")
);

await app.RunAsync();
