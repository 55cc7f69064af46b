using GrainDb.Worker;

var builder = Host.CreateApplicationBuilder(args);
builder.Services.AddGrainDbClient("graindb");
builder.Services.AddHostedService<ReportWriter>();

await builder.Build().RunAsync();
