using GrainDb.RateLimiter;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddGrainDbClient("graindb");

var app = builder.Build();
app.UseMiddleware<RateLimit>(app.Configuration.GetValue<int>("Calls"), app.Configuration.GetValue<TimeSpan>("Window"));
app.MapGet("/", () => "hello\n");

await app.RunAsync();
