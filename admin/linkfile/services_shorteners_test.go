package linkfile_test

import (
	"testing"

	"turnout/admin/linkfile"
)

// Link shorteners export tables with their own column names.
func TestShorteners(t *testing.T) {
	for _, tt := range []readTest{
		{"Bitly", "Link,Custom Link,Date created,Title,Destination URL,Engagements,Status\nhttps://bit.ly/3xA,https://go.example.com/sale,2026-03-01,Sale,https://shop.example/p?utm_source=ig,120,Active\nhttps://bit.ly/4yB,,2026-03-01,,https://shop.example/q,1,Archived\n",
			"2 go.example.com sale -> https://shop.example/p?utm_source=ig // Sale\n3 bit.ly 4yB -> https://shop.example/q\n", opts()},
		{"Rebrandly", "id,createdAt,shortUrl,domain,slashtag,destination\na,2026-03-01T10:30:00.000Z,go.example.com/sale,go.example.com,sale,https://shop.example/p\n",
			"2 go.example.com sale -> https://shop.example/p\n", opts()},
		{"Dub", "Short link,Destination URL,Clicks,Created at,Updated at,Tags,Archived\nhttps://go.example.com/sale,https://shop.example/p,3,2026-03-01T10:30:00.000Z,2026-03-01T10:30:00.000Z,\"a, b\",false\n",
			"2 go.example.com sale -> https://shop.example/p\n", opts()},
		{"Shlink", "createdAt,domain,shortCode,shortUrl,longUrl,title,tags,visits\n2026-03-01T10:30:00+01:00,go.example.com,sale,https://go.example.com/sale,https://shop.example/p,Sale,a|b,7\n",
			"2 go.example.com sale -> https://shop.example/p override // Sale\n", opts()},
		{"Shlink with a column for the query", "shortCode,shortUrl,longUrl,query\nsale,https://go.example.com/sale,https://shop.example/p,drop\n",
			"2 sale -> https://shop.example/p\n", opts()},
		{"YOURLS without a time", "keyword,url,timestamp\nold,https://shop.example/o,0000-00-00 00:00:00\n", "2 old -> https://shop.example/o\n", opts()},
		{"Pretty Links with a status", "url,slug,link_status\nhttps://shop.example/p,on,enabled\nhttps://shop.example/q,off,disabled\nhttps://shop.example/r,odd,draft\n",
			"2 on -> https://shop.example/p\n3 off -> https://shop.example/qgone\n4 refused: enabled: \"draft\" is neither enabled nor disabled\n", opts()},
		{"Shopify", "Redirect from,Redirect to\n/tents,https://shop.example/t\n/stoves,/cooking\n",
			"2 go.example tents -> https://shop.example/t\n3 go.example stoves -> https://go.example/cooking\n", opts(domain("go.example"), scheme("https"))},
		{"a path without the scheme", "slug,target\nstoves,/cooking\n", "2 refused: the target \"/cooking\" is only a path; set the old server's address…\n", opts()},
		{"another system's placeholders", "from_path,slug,target\n,/blog/:post,https://e.com/:post\n,/a/*,https://e.com/:splat\n,a/:b,https://e.com/\n",
			"2 regex (?i)^/blog/([^/]+)/?$ -> https://e.com/{+1}\n3 prefix a/* -> https://e.com/{+path}\n4 a/:b -> https://e.com/\n", opts()},
		{"Redirection without a header", "/old,https://shop.example/new,0,302\n^/p/(.*),https://shop.example/$1,1,301\n/plain,https://shop.example/\n/q/(.*),https://shop.example/q/$1\n", `
1 old -> https://shop.example/new
2 1 regex ^/p/(.*) -> https://shop.example/{+1} 301
3 plain -> https://shop.example/ 301
4 2 regex /q/(.*) -> https://shop.example/q/{+1} 301
`, opts()},
		{"Redirection with the documented header", "source URL,target URL,regex,http code\n/old,https://shop.example/new,0,307\n", "2 old -> https://shop.example/new 307\n", opts()},
		{"YOURLS", "\"keyword\",\"url\",\"title\",\"timestamp\",\"ip\",\"clicks\"\n\"sale\",\"https://shop.example/p\",\"Sale\",\"2026-03-01 10:30:00\",\"192.0.2.1\",\"120\"\n",
			"2 sale -> https://shop.example/p // Sale\n", opts()},
		{"Kutt, its table", "id,address,description,banned,banned_by_id,domain_id,password,expire_in,target,user_id,visit_count,created_at,domain\n1,sale,Sale,false,,3,,2027-03-01T00:00:00.000Z,https://shop.example/p,1,5,2026-03-01T10:30:00.000Z,go.example.com\n2,bad,,true,1,,,,https://shop.example/q,1,0,2026-03-01T10:30:00.000Z,\n3,safe,,false,,,$2a$12$x,,https://shop.example/r,1,0,2026-03-01T10:30:00.000Z,\n",
			"2 go.example.com sale -> https://shop.example/p until 2027-03-01T00:00:00Z // Sale\n3 bad -> https://shop.example/qgone\n4 refused: password: links can't ask for a password…\n", opts()},
		{"Kutt, its export", "cell_encoding,id,address,target,domain,description,paused,starts_at,ends_at,max_visits,redirect_count,expires_at,deleted_at,password_required,tags,collections,routing_rules,tracking_enabled,forwarding,banned\napostrophe-v1,x,sale,https://shop.example/p,go.example.com,'=Sale,false,,2027-03-01T00:00:00.000Z,,5,,,false,\"[\"\"a\"\",\"\"b, c\"\"]\",[],[],true,{},false\n",
			"2 go.example.com sale -> https://shop.example/p until 2027-03-01T00:00:00Z // =Sale\n", opts()},
		{"Pretty Links", "id,url,slug,name,description,group_id,redirect_type,track_me,param_forwarding,param_struct\n7,https://shop.example/p,sale,Sale,,,307,1,off,\n8,https://shop.example/q,out,,,,301,1,on,\n",
			"2 sale -> https://shop.example/p 307 // Sale\n3 out -> https://shop.example/q append 301\n", opts()},
		{"Redirection", "source,target,regex,type,code,match,hits,title,status\n/old/,https://shop.example/new,0,url,301,url,3,\"Old\",active\n/index.php?option=shop&id=7:x,https://shop.example/s,0,url,302,url,2,\"\",active\n^/blog/(.*),https://shop.example/news/$1,1,url,301,url,1,\"\",active\n/blog/a,https://shop.example/a,0,url,301,url,1,\"\",active\n/gone,*,0,error,410,error,1,\"\",active\n/none,*,0,error,404,url,1,\"\",active\n/agent,https://shop.example/,0,url,301,agent,1,\"\",active\n/off,https://shop.example/,0,url,301,url,1,\"\",disabled\n", `
2 old/ -> https://shop.example/new 301 // Old
4 1 regex ^/blog/(.*) -> https://shop.example/news/{+1} 301
5 refused: line 4 comes first…
6 gone -> gone
7 refused: its type is "error" with the code 404…
8 refused: it also depends on "agent"…
3 index.php ->  query id=7:x option=shop -> https://shop.example/s
`, opts()},
	} {
		tt.run(t, linkfile.Auto)
	}
}
