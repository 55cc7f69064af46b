using Microsoft.Extensions.Configuration;

var builder = DistributedApplication.CreateBuilder(args);

// The server of this clone. Without `program`, it would be the installed tool.
var output = Path.GetRelativePath(builder.AppHostDirectory, AppContext.BaseDirectory);
var db = builder
    .AddGrainDb("graindb", program: $"../../src/Silo/{output}/graindb")
    .WithDataDirectory(builder.Configuration["DataDirectory"] ?? "data");

builder
    .AddDotnetProject("auction", "../Auction/Auction.csproj")
    .WithReference(db)
    .WaitFor(db)
    .WithReplicas(2)
    .WithHttpEndpoint(builder.Configuration.GetValue("Port", 5001))
    .WithEndpoint(name: "silo", env: "SiloPort")
    // A new cluster does not wait for the silos of the last run. The lots stay, because they belong to the ServiceId.
    .WithEnvironment("Orleans__ClusterId", Guid.NewGuid().ToString("N"));

await builder.Build().RunAsync();
